# SPDX-License-Identifier: Apache-2.0
{{- $name := include "ballast.name" . }}
{{- $suffix := include "ballast.addressSuffix" . }}
{{- $secret := .Values.existingSecret | default $name }}
{{- $checksum := include "ballast.secretChecksum" . }}
{{- $scheme := include "ballast.scheme" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "ballast.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicas }}
  # No pod is ready until all peers run.
  podManagementPolicy: Parallel
  # Lets a restarted pod catch up before an update stops the next one.
  minReadySeconds: 30
  selector:
    matchLabels:
      {{- include "ballast.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "ballast.labels" . | nindent 8 }}
      {{- if or $checksum .Values.provision .Values.metrics.enabled }}
      annotations:
        {{- with $checksum }}
        # Pods read the Secret only when they start, so a change has to replace them.
        checksum/secret: {{ quote . }}
        {{- end }}
        {{- if .Values.provision }}
        checksum/provision: {{ include "ballast.provisionChecksum" . | quote }}
        {{- end }}
        {{- if .Values.metrics.enabled }}
        prometheus.io/scrape: "true"
        prometheus.io/port: {{ .Values.metrics.port | quote }}
        {{- end }}
      {{- end }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - {{ include "ballast.affinityTerm" . | indent 14 | trim }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                {{- include "ballast.affinityTerm" . | nindent 16 }}
          {{- end }}
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      containers:
        - name: ballastd
          image: {{ required "set image" .Values.image | quote }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          # A subdirectory, because the volume's top directory belongs to root.
          args: [ballastd, /data/disk]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: BALLASTD_CLUSTER_ADDRESS
              value: "$(POD_NAME){{ $suffix }}"
            # Always the first three pods, so that scaling restarts none.
            - name: BALLASTD_PEERS
              value: "{{ $name }}-0{{ $suffix }},{{ $name }}-1{{ $suffix }},{{ $name }}-2{{ $suffix }}"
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
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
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
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /minio/health/ready, port: s3, scheme: {{ $scheme }}}
            periodSeconds: 5
            timeoutSeconds: 5
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /var/tmp}
            {{- if .Values.provision }}
            - {name: provision, mountPath: /run/provision, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        # Paused uploads are buffered here. It is on the node's disk: a tmpfs would count as memory.
        - {name: tmp, emptyDir: {}}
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
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size | quote }}
