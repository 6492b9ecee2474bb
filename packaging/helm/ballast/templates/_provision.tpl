{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}

{{- /* The file for --provision. Each secretKeyRef becomes a file beside it. JSON keeps large numbers whole. */ -}}
{{- define "ballast.provisionFile" -}}
{{- $file := deepCopy .Values.provision -}}
{{- range $entry := concat ($file.users | default list) ($file.keys | default list) -}}
{{- with $entry.secretKeyRef -}}
{{- $_ := set (unset $entry "secretKeyRef") "secret_file" (printf "secrets/%s/%s" .name .key) -}}
{{- end -}}
{{- end -}}
{{- toPrettyJson $file -}}
{{- end -}}

{{- /* The secretKeyRefs by the path of their file, as JSON. */ -}}
{{- define "ballast.provisionReferences" -}}
{{- $references := dict -}}
{{- range concat (.Values.provision.users | default list) (.Values.provision.keys | default list) -}}
{{- with .secretKeyRef -}}
{{- $_ := set $references (printf "secrets/%s/%s" .name .key) . -}}
{{- end -}}
{{- end -}}
{{- toJson $references -}}
{{- end -}}

{{- /* It covers the referenced Secrets as far as helm can read them. */ -}}
{{- define "ballast.provisionChecksum" -}}
{{- $parts := list .Values.clusterSecret (include "ballast.provisionFile" .) -}}
{{- range include "ballast.provisionReferences" . | fromJson -}}
{{- $data := (lookup "v1" "Secret" $.Release.Namespace .name).data | default dict -}}
{{- $parts = append $parts (get $data .key) -}}
{{- end -}}
{{- toJson $parts | sha256sum -}}
{{- end -}}
