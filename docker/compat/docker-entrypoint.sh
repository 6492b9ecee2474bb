#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# MinIO's Helm chart calls the entry point by this name.
exec ballast-entrypoint "$@"
