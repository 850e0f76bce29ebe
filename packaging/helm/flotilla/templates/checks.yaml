{{- /* Refuses values with which no broker would start. */}}
{{- if not .Values.image }}
  {{- fail "set image to the image of `make image`, in a registry that the nodes reach" }}
{{- end }}
{{- range $key := list "brokers" "listener" "admin" }}
  {{- $secret := get $.Values.secrets $key }}
  {{- if and $.Values.insecure $secret }}
    {{- fail (printf "insecure=true turns TLS and logins off, but secrets.%s is set; remove one of them" $key) }}
  {{- else if not (or $.Values.insecure $secret) }}
    {{- fail (printf "set secrets.%s to the name of a Secret (docs/operating/KUBERNETES.md), or insecure=true for a trial" $key) }}
  {{- end }}
{{- end }}
{{- range $key := list "broker_id" "controllers" "data_directory" "listeners" "kafka_listener" "kafka_advertised"
  "peer_listener" "peer_advertised" "peer_tls_ca" "peer_tls_certificate" "peer_tls_key" "admin_listener"
  "registry_listener" }}
  {{- if hasKey $.Values.config $key }}
    {{- fail (printf "the chart sets config.%s itself; remove the key" $key) }}
  {{- end }}
{{- end }}
{{- /* Volumes need distinct names. Kubernetes would silently replace one named data with the claim. */}}
{{- $volumes := concat (list "data" "config" "pod-notes") (ternary (list) (keys .Values.secrets) .Values.insecure) }}
{{- range .Values.extraVolumes }}
  {{- if has .name $volumes }}
    {{- fail (printf "the pod already has a volume %s; choose another name in extraVolumes" .name) }}
  {{- end }}
  {{- $volumes = append $volumes .name }}
{{- end }}
{{- range .Values.extraVolumeMounts }}
  {{- if not (has .name $volumes) }}
    {{- fail (printf "extraVolumeMounts names the volume %s; add it to extraVolumes" .name) }}
  {{- end }}
{{- end }}
{{- /* Labels have up to 63 characters, and a pod's revision label adds 11 to this name. */}}
{{- if gt (include "flotilla.name" . | len) 51 }}
  {{- fail (printf "the name %s has over 51 characters; choose a shorter release name" (include "flotilla.name" .)) }}
{{- end }}
{{- $cluster := (include "flotilla.config" . | fromYaml).cluster_name | toString }}
{{- if gt (len $cluster) 64 }}
  {{- fail (printf "the cluster's name %s has over 64 characters; set config.cluster_name" $cluster) }}
{{- end }}
