# SPDX-License-Identifier: Apache-2.0
apiVersion: v2
name: ballast
description: A replicated object store with an S3 endpoint
type: application
version: 2.0.0
appVersion: "2.0.0"
kubeVersion: ">=1.23.0-0"
