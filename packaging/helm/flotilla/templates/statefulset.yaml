{{- $name := include "flotilla.name" . }}
{{- $scheme := ternary "HTTP" "HTTPS" .Values.insecure }}
{{- /* `helm upgrade --reuse-values` leaves out the defaults of newer values. */}}
{{- $graceSeconds := .Values.terminationGracePeriodSeconds | default 120 | int }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "flotilla.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-brokers
  replicas: {{ .Values.replicas }}
  ordinals:
    start: 1
  # No broker becomes ready before the others run. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "flotilla.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- toYaml (merge (include "flotilla.selector" . | fromYaml) .Values.podLabels) | nindent 8 }}
      annotations:
        # A broker reads its config only when it starts.
        checksum/config: {{ include "flotilla.config" . | sha256sum }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ $graceSeconds }}
      securityContext:
        runAsNonRoot: true
        {{- if not .Values.platformAssignsUser }}
        runAsUser: 9092
        runAsGroup: 9092
        fsGroup: 9092
        {{- end }}
        # Otherwise the kubelet changes every file of the volume at every start.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: broker
          image: {{ .Values.image | quote }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          command:
            - bash
            - -c
            - |
              {{- .Files.Get "scripts/start.sh" | trim | nindent 14 }}
            - start
          args:
            - --config=/etc/flotilla/config/flotilla.yaml
            - --broker-id=$(BROKER_ID)
            - --listeners
            - |
              {{- include "flotilla.listeners" . | nindent 14 }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: BROKER_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            {{- if not (hasKey .Values.config "rack") }}
            - name: ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            - name: RACKS
              value: {{ join " " .Values.racks | quote }}
            {{- end }}
            {{- if and (include "flotilla.hasOnlyMemoryRequest" .) (not (include "flotilla.memoryKeys" .)) }}
            - name: MEMORY_REQUEST_MIB
              valueFrom:
                resourceFieldRef: {resource: requests.memory, divisor: 1Mi}
            {{- end }}
            # These variables serve the preStop hook and `kubectl exec POD -- flotilla ...`.
            - name: FLOTILLA_BROKERS
              value: $(POD_NAME).{{ include "flotilla.podDomain" . }}:9092
            {{- if not .Values.insecure }}
            - name: FLOTILLA_TLS_CA
              value: /etc/flotilla/listener/ca.crt
            - name: FLOTILLA_USER
              value: {{ (include "flotilla.config" . | fromYaml).first_admin | quote }}
            - name: FLOTILLA_PASSWORD_FILE
              value: /etc/flotilla/admin/password
            {{- with without .Values.sasl "OAUTHBEARER" }}
            - name: FLOTILLA_MECHANISM
              value: {{ first . }}
            {{- end }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: kafka, containerPort: 9092}
            {{- if .Values.external.domain }}
            - {name: external, containerPort: 9094}
            {{- end }}
            - {name: admin, containerPort: 9644}
            {{- if .Values.schemaRegistry }}
            - {name: registry, containerPort: 8081}
            {{- end }}
            - {name: brokers, containerPort: 19092}
          lifecycle:
            preStop:
              exec:
                command:
                  - bash
                  - -c
                  - |
                    {{- .Files.Get "scripts/pre-stop.sh" | trim | nindent 20 }}
                  - pre-stop
                  - {{ $graceSeconds | quote }}
                  - {{ include "flotilla.podDomain" . }}
                  {{- with (include "flotilla.config" . | fromYaml).admin_tokens_file }}
                  # The token works with every mechanism, and after a change of the password.
                  - --admin-token-file={{ . }}
                  {{- end }}
          # After a crash, a broker with much data may check its logs for long.
          startupProbe:
            httpGet: {path: /healthz, port: admin, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 900
          livenessProbe:
            httpGet: {path: /healthz, port: admin, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Updates and drains stop the next broker only when the replicas of this one have caught up.
          readinessProbe:
            httpGet: {path: /readyz, port: admin, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          # The kubelet renews mounted files only without subPath.
          volumeMounts:
            - {name: data, mountPath: /var/lib/flotilla}
            - {name: pod-notes, mountPath: /var/lib/flotilla-pod}
            - {name: config, mountPath: /etc/flotilla/config, readOnly: true}
            {{- if not .Values.insecure }}
            {{- range $key, $_ := .Values.secrets }}
            - {name: {{ $key }}, mountPath: /etc/flotilla/{{ $key }}, readOnly: true}
            {{- end }}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: pod-notes
          emptyDir: {}
        - name: config
          configMap:
            name: {{ $name }}
        {{- if not .Values.insecure }}
        {{- range $key, $secret := .Values.secrets }}
        - name: {{ $key }}
          secret:
            secretName: {{ $secret | quote }}
            # 0440: the broker refuses a secret that everybody may read.
            defaultMode: 288
        {{- end }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- if .Values.oneBrokerPerNode }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- include "flotilla.selector" . | nindent 18 }}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "flotilla.selector" . | nindent 14 }}
      {{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
      {{- with get $.Values $key }}
      {{ $key }}: {{ toJson . }}
      {{- end }}
      {{- end }}
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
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
