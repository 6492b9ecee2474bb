{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- include "ballast.completeValues" . }}
{{- $name := include "ballast.name" . }}
{{- range $port, $ingress := dict "s3" .Values.ingress "console" .Values.console.ingress }}
{{- if $ingress.enabled }}
{{- $service := ternary $name (printf "%s-console" $name) (eq $port "s3") }}
{{- /* By default, ingress-nginx refuses bodies over 1 MB, and responses with 4 kB of headers. */}}
{{- $nginx := dict "nginx.ingress.kubernetes.io/proxy-body-size" "0" "nginx.ingress.kubernetes.io/proxy-buffer-size" "16k" "nginx.ingress.kubernetes.io/proxy-request-buffering" "off" "nginx.ingress.kubernetes.io/backend-protocol" (include "ballast.scheme" $) }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $service }}
  labels:
    {{- include "ballast.labels" $ | nindent 4 }}
  annotations: {{ include "ballast.replaceFields" (list $nginx $ingress.annotations) }}
spec:
  {{- with $ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with $ingress.tls }}
  tls: {{ toJson . }}
  {{- end }}
  rules:
    {{- range $ingress.hosts }}
    - host: {{ quote . }}
      http:
        paths:
          - {path: /, pathType: Prefix, backend: {service: {name: {{ $service }}, port: {name: {{ $port }}}}}}
    {{- end }}
{{- end }}
{{- end }}
