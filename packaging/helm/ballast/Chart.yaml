# SPDX-License-Identifier: Apache-2.0
apiVersion: v2
name: ballast
description: A replicated object store with an S3 endpoint
type: application
version: 1.1.0
appVersion: "1.1.0"
kubeVersion: ">=1.23.0-0"
