# SPDX-License-Identifier: Apache-2.0
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "ballast.name" . }}
  labels:
    {{- include "ballast.labels" . | nindent 4 }}
spec:
  # No unhealthyPodEvictionPolicy: with AlwaysAllow, two pods that are still rebuilding could be evicted together.
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "ballast.selector" . | nindent 6 }}
