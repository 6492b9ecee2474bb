{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}

{{- /* The file for --provision. Each secretKeyRef becomes a file beside it. JSON keeps large numbers whole. */ -}}
{{- define "ballast.provisionFile" -}}
{{- $file := deepCopy .Values.provision -}}
{{- range $entry := concat ($file.users | default list) ($file.keys | default list) -}}
{{- with $entry.secretKeyRef -}}
{{- $_ := set (unset $entry "secretKeyRef") "secret_file" (printf "secrets/%s/%s" .name .key) -}}
{{- end -}}
{{- end -}}
{{- range $entry := $file.integrations -}}
{{- range $field, $value := deepCopy $entry -}}
{{- if kindIs "map" $value -}}
{{- with $value.secretKeyRef -}}
{{- $_ := set (unset $entry $field) (print $field "_file") (printf "secrets/%s/%s" .name .key) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- toPrettyJson $file -}}
{{- end -}}

{{- /* The secretKeyRefs by the path of their file, as JSON. */ -}}
{{- define "ballast.provisionReferences" -}}
{{- $references := dict -}}
{{- $holders := concat (.Values.provision.users | default list) (.Values.provision.keys | default list) -}}
{{- range .Values.provision.integrations -}}
{{- range . -}}
{{- if kindIs "map" . -}}{{- $holders = append $holders . -}}{{- end -}}
{{- end -}}
{{- end -}}
{{- range $holders -}}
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
