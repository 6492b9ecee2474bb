{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}

{{- /* `helm upgrade --reuse-values` ignores the new values.yaml, so the values added since 1.0 are repeated here. */ -}}
{{- define "ballast.addedValues" -}}
bootstrapAlone: true
updateStrategy: RollingUpdate
serviceAccount: {name: "", create: false, mountToken: false}
serviceAccountAccess: {audience: ballast, rules: []}
storage: {volumes: 1, existingClaim: "", subPath: "", metadata: {size: "", className: ""}}
service: {annotations: {}}
ingress: {enabled: false, className: "", hosts: [], tls: [], annotations: {}}
console:
  pod: 0
  service: {type: ClusterIP, port: 9001, annotations: {}}
  ingress: {enabled: false, className: "", hosts: [], tls: [], annotations: {}}
shutdown: {delaySeconds: 8, timeoutSeconds: 25}
recover: ""
rejoin: []
userId: 10001
podSecurityContext: {}
containerSecurityContext: {}
podLabels: {}
podAnnotations: {}
{{- end -}}

{{- /* Adds to the first dictionary what it lacks of the second. Unlike `merge`, it keeps 0 and false. */ -}}
{{- define "ballast.fill" -}}
{{- $given := first . -}}
{{- range $key, $default := last . -}}
{{- if kindIs "invalid" (index $given $key) -}}
{{- $_ := set $given $key $default -}}
{{- else if kindIs "map" $default -}}
{{- include "ballast.fill" (list (get $given $key) $default) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- /* Every template that reads one of these values calls this first. */ -}}
{{- define "ballast.completeValues" -}}
{{- include "ballast.fill" (list .Values (include "ballast.addedValues" . | fromYaml)) -}}
{{- end -}}
