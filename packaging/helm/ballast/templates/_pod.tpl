{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}

{{- define "ballast.podTemplate" -}}
{{- $name := include "ballast.name" . }}
{{- $suffix := include "ballast.addressSuffix" . }}
{{- $secret := .Values.existingSecret | default $name }}
{{- $checksum := include "ballast.secretChecksum" . }}
{{- $scheme := include "ballast.scheme" . }}
{{- $storage := .Values.storage }}
{{- $volumes := include "ballast.volumes" . | fromJsonArray }}
{{- $overridden := list }}
{{- range .Values.extraEnv }}{{ $overridden = append $overridden .name }}{{ end }}
metadata:
  labels:
    {{- include "ballast.labels" . | nindent 4 }}
    {{- with .Values.podLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- $annotations := dict }}
  {{- /* Pods read the Secrets only when they start, so a change has to replace them. */}}
  {{- with $checksum }}
  {{- $_ := set $annotations "checksum/secret" . }}
  {{- end }}
  {{- if .Values.provision }}
  {{- $_ := set $annotations "checksum/provision" (include "ballast.provisionChecksum" .) }}
  {{- end }}
  {{- if .Values.serviceAccountAccess.rules }}
  {{- $_ := set $annotations "checksum/service-accounts" (toJson .Values.serviceAccountAccess | sha256sum) }}
  {{- end }}
  {{- if .Values.metrics.enabled }}
  {{- $_ := set $annotations "prometheus.io/scrape" "true" }}
  {{- $_ := set $annotations "prometheus.io/port" (toString .Values.metrics.port) }}
  {{- end }}
  annotations: {{ include "ballast.replaceFields" (list $annotations .Values.podAnnotations) }}
spec:
  # With its token, ballastd fetches the keys that sign the tokens of other pods.
  automountServiceAccountToken: {{ or .Values.serviceAccount.mountToken (not (empty .Values.serviceAccountAccess.rules)) }}
  {{- if or .Values.serviceAccount.name .Values.serviceAccount.create }}
  serviceAccountName: {{ .Values.serviceAccount.name | default $name | quote }}
  {{- end }}
  enableServiceLinks: false
  terminationGracePeriodSeconds: {{ add .Values.shutdown.delaySeconds .Values.shutdown.timeoutSeconds 15 }}
  securityContext: {{ include "ballast.podSecurityContext" . }}
  affinity:
    podAntiAffinity:
      {{- if eq .Values.antiAffinity "required" }}
      requiredDuringSchedulingIgnoredDuringExecution:
        - {{ include "ballast.affinityTerm" . | indent 10 | trim }}
      {{- else }}
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            {{- include "ballast.affinityTerm" . | nindent 12 }}
      {{- end }}
  imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
  nodeSelector: {{ toJson .Values.nodeSelector }}
  tolerations: {{ toJson .Values.tolerations }}
  containers:
    - name: ballastd
      image: {{ required "set image" .Values.image | quote }}
      imagePullPolicy: {{ .Values.imagePullPolicy }}
      terminationMessagePolicy: FallbackToLogsOnError  # for checks.yaml
      # Subdirectories, because a volume's top directory belongs to root.
      args:
        - ballastd
        {{- range $volumes }}
        {{- if eq . "metadata" }}
        - --metadata
        {{- end }}
        - /{{ . }}/disk
        {{- end }}
      envFrom:
        - configMapRef: {name: {{ $name }}-bootstrap, optional: true}
        - configMapRef: {name: {{ $name }}-cluster}
      env:
        # The entry point uses the top of a volume instead, if that holds MinIO's data or a store.
        - {name: BALLAST_VOLUMES, value: "yes"}
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: BALLASTD_CLUSTER_ADDRESS
          value: "$(POD_NAME){{ $suffix }}"
        - {name: BALLASTD_SHUTDOWN_DELAY, value: {{ int .Values.shutdown.delaySeconds }}s}
        - {name: BALLASTD_SHUTDOWN_TIMEOUT, value: {{ int .Values.shutdown.timeoutSeconds }}s}
        - name: BALLASTD_CLUSTER_SECRET
          valueFrom: {secretKeyRef: {name: {{ $secret | quote }}, key: cluster-secret}}
        - name: BALLASTD_ACCESS_KEY
          valueFrom: {secretKeyRef: {name: {{ $secret | quote }}, key: access-key}}
        - name: BALLASTD_SECRET_KEY
          valueFrom: {secretKeyRef: {name: {{ $secret | quote }}, key: secret-key}}
        {{- if .Values.metrics.enabled }}
        - name: BALLASTD_METRICS_ADDRESS
          value: ":{{ .Values.metrics.port }}"
        {{- end }}
        {{- with .Values.buckets }}
        - name: BALLASTD_BUCKETS
          value: {{ join "," . | quote }}
        {{- end }}
        {{- if .Values.provision }}
        - name: BALLASTD_PROVISION
          value: /run/provision/provision.json
        {{- end }}
        {{- if and (include "ballast.publicUrl" .) (not (has "BALLASTD_PUBLIC_URL" $overridden)) }}
        - name: BALLASTD_PUBLIC_URL
          value: {{ include "ballast.publicUrl" . | quote }}
        {{- end }}
        {{- if .Values.serviceAccountAccess.rules }}
        - name: BALLASTD_SERVICE_ACCOUNTS
          valueFrom: {configMapKeyRef: {name: {{ $name }}-cluster, key: SERVICE_ACCOUNT_RULES}}
        - name: BALLASTD_SERVICE_ACCOUNT_AUDIENCE
          valueFrom: {configMapKeyRef: {name: {{ $name }}-cluster, key: SERVICE_ACCOUNT_AUDIENCE}}
        {{- end }}
        {{- with .Values.extraEnv }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      ports:
        - {name: s3, containerPort: 9000}
        - {name: console, containerPort: 9001}
        - {name: controller, containerPort: 7400}
        - {name: master, containerPort: 7401}
        - {name: chunks, containerPort: 7402}
        {{- if .Values.metrics.enabled }}
        - {name: metrics, containerPort: {{ .Values.metrics.port }}}
        {{- end }}
      # S3 opens once the cluster has formed, which may wait an hour for other pods.
      startupProbe:
        httpGet: {path: /minio/health/live, port: s3, scheme: {{ $scheme }}}
        periodSeconds: 5
        timeoutSeconds: 5
        failureThreshold: 720
      livenessProbe:
        httpGet: {path: /minio/health/live, port: s3, scheme: {{ $scheme }}}
        periodSeconds: 10
        timeoutSeconds: 5
        # The port of a node that is being removed is closed while its transfers finish.
        failureThreshold: {{ div .Values.shutdown.timeoutSeconds 10 | add 4 | max 6 }}
      # The disruption budget sees only readiness, so a started pod is not ready until another may stop.
      readinessProbe:
        httpGet: {path: "/minio/health/ready?gate=true", port: s3, scheme: {{ $scheme }}}
        periodSeconds: 2
        timeoutSeconds: 5
        # Only this probe takes a node that is being removed out of the Service, within the delay.
        failureThreshold: {{ div (sub .Values.shutdown.delaySeconds 2) 2 | max 1 | min 7 }}
      securityContext: {{ include "ballast.containerSecurityContext" . }}
      resources: {{ toJson .Values.resources }}
      volumeMounts:
        {{- range $volumes }}
        - name: {{ . }}
          mountPath: /{{ . }}
          {{- if and $storage.subPath (ne . "metadata") }}
          subPath: {{ quote $storage.subPath }}
          {{- end }}
        {{- end }}
        - {name: tmp, mountPath: /var/tmp}
        {{- if .Values.provision }}
        - {name: provision, mountPath: /run/provision, readOnly: true}
        {{- end }}
        {{- with .Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumes:
    # Paused uploads are buffered here. It is on the node's disk: a tmpfs would count as memory.
    - {name: tmp, emptyDir: {}}
    {{- with $storage.existingClaim }}
    - {name: data, persistentVolumeClaim: {claimName: {{ quote . }}}}
    {{- end }}
    {{- if .Values.provision }}
    - name: provision
      projected:
        defaultMode: 0440
        sources:
          - secret: {name: {{ $name }}-provision, items: [{key: provision.json, path: provision.json}]}
          {{- range $path, $reference := include "ballast.provisionReferences" . | fromJson }}
          - secret: {name: {{ quote $reference.name }}, items: [{key: {{ quote $reference.key }}, path: {{ quote $path }}}]}
          {{- end }}
    {{- end }}
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end -}}

{{- /* It changes with whatever can make Kubernetes replace pods. */ -}}
{{- define "ballast.updateChecksum" -}}
{{- list .Values.updateStrategy (include "ballast.podTemplate" . | fromYaml) | toJson | sha256sum -}}
{{- end -}}
