{{/* The config file, which is the same for all brokers. */}}
{{- define "flotilla.config" -}}
{{- $name := include "flotilla.name" . }}
{{- $founders := min .Values.replicas 3 | int }}
{{- $controllers := list }}
{{- range $id := untilStep 1 (add1 $founders | int) 1 }}
  {{- $controllers = append $controllers (printf "%d@%s-%d.%s:19092" $id $name $id (include "flotilla.podDomain" $)) }}
{{- end }}
{{- /* Brokers recognize their cluster by its name, and a pod can get an address that a pod of another release had. */}}
{{- $config := dict
  "cluster_name" (printf "%s.%s" .Release.Namespace $name)
  "data_directory" "/var/lib/flotilla"
  "controllers" $controllers
  "peer_allow" (list "0.0.0.0/0" "::/0") }}
{{- if .Values.insecure }}
  {{- $_ := set $config "allow_insecure" true }}
{{- else }}
  {{- $_ := set $config "authorization" true }}
  {{- $_ := set $config "first_admin" "admin" }}
  {{- $_ := set $config "first_admin_password_file" "/etc/flotilla/admin/password" }}
  {{- $_ := set $config "admin_tokens_file" "/etc/flotilla/admin/token" }}
{{- end }}
{{- range $key, $value := .Values.config }}
  {{- $_ := set $config $key $value }}
{{- end }}
{{- toYaml $config }}
{{- end }}

{{/* The value of --listeners. The kubelet replaces $(POD_NAME) and $(BROKER_ID). */}}
{{- define "flotilla.listeners" -}}
{{- $host := printf "$(POD_NAME).%s" (include "flotilla.podDomain" .) -}}
- name: clients
  address: 0.0.0.0:9092
  advertised: {{ $host }}:9092
  {{- include "flotilla.listenerSecurity" . }}
{{- with .Values.external.domain }}
- name: external
  address: 0.0.0.0:9094
  advertised: $(POD_NAME).{{ . }}:9094
  {{- include "flotilla.listenerSecurity" $ }}
{{- end }}
- name: admin
  for: admin
  address: 0.0.0.0:9644
  {{- include "flotilla.listenerSecurity" . }}
{{- if .Values.schemaRegistry }}
- name: registry
  for: registry
  address: 0.0.0.0:8081
  {{- include "flotilla.listenerSecurity" . }}
{{- end }}
- name: brokers
  for: brokers
  address: 0.0.0.0:19092
  advertised: {{ $host }}:19092
  {{- if not .Values.insecure }}
  tls_ca: /etc/flotilla/brokers/ca.pem
  tls_certificate: /etc/flotilla/brokers/broker$(BROKER_ID).pem
  tls_key: /etc/flotilla/brokers/broker$(BROKER_ID).key
  {{- end }}
{{- end }}

{{- define "flotilla.listenerSecurity" }}
  {{- if not .Values.insecure }}
  tls_certificate: /etc/flotilla/listener/tls.crt
  tls_key: /etc/flotilla/listener/tls.key
  sasl: {{ toJson .Values.sasl }}
  {{- end }}
{{- end }}

{{/* Not empty when the pod's memory request is the only measure for a budget. A broker finds a limit by itself. */}}
{{- define "flotilla.hasOnlyMemoryRequest" }}
  {{- $resources := .Values.resources | default dict }}
  {{- if and ($resources.requests).memory (not ($resources.limits).memory) (not (hasKey .Values.config "memory_budget_bytes")) }}
    {{- true }}
  {{- end }}
{{- end }}

{{/* The keys of the value config that a budget could lower. The chart sets no budget beside them. */}}
{{- define "flotilla.memoryKeys" }}
  {{- pick .Values.config "requests_bytes_max" "requests_partial_bytes_max" "producers_bytes_max" "archive_memory_bytes"
    "compaction_memory_bytes" | keys | sortAlpha | join ", " }}
{{- end }}
