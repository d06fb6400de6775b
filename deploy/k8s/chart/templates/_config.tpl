{{/* The keys that have to agree with the manifests. `config` can't set them. */}}
{{- define "rookery.fixedConfig" -}}
listen: {address: "0.0.0.0:8080", behind_proxy: true}
admin: {listen: "0.0.0.0:9090", token_file: /secrets/admin.token}
{{- if .Values.database.contactPoints }}
store: {kind: scylla}
scylla:
  contact_points: {{ toJson .Values.database.contactPoints }}
  replication: {{ quote .Values.database.replication }}
cluster:
  enabled: true
  gossip: 0.0.0.0:7100
  link: 0.0.0.0:7101
  # Each pod replaces it by its own address.
  advertise: 127.0.0.1
  seeds: ["{{ include "rookery.name" . }}-nodes:7100"]
  certificate: /link/tls.crt
  key: /link/tls.key
  ca: /link/ca.crt
{{- end }}
{{- end }}

{{- define "rookery.defaultConfig" -}}
listen: {public_url: "https://{{ .Values.host }}"}
auth: {seal_secret_file: /secrets/seal.secret}
{{- if .Values.database.contactPoints }}
cluster: {secret_file: /secrets/cluster.secret}
{{- end }}
{{- end }}

{{/* Takes a prefix and a table, and writes dotted keys. Helm's toToml would write the integers of a values file as floats. */}}
{{- define "rookery.toml" }}
  {{- range $key, $value := last . }}
    {{- $path := print (first $) (ternary $key (toJson $key) (regexMatch "^[A-Za-z0-9_-]+$" $key)) }}
    {{- if kindIs "map" $value }}
      {{- include "rookery.toml" (list (print $path ".") $value) }}
    {{- else if and $value (has $key (list "password" "client_secret" "secret_key" "headers")) }}
      {{- fail (printf "config.%s would be readable in a ConfigMap: use secrets.extra and config.%s_file" $path $path) }}
    {{- else if not (kindIs "invalid" $value) }}
      {{- printf "%s = %s\n" $path (toJson $value) }}
    {{- end }}
  {{- end }}
{{- end }}

{{/* The text of rookery.toml. */}}
{{- define "rookery.config" }}
  {{- $fixed := include "rookery.fixedConfig" . | fromYaml }}
  {{- range $section, $table := .Values.config }}
    {{- range $key, $_ := $table }}
      {{- if hasKey (get $fixed $section | default dict) $key }}
        {{- fail (printf "config.%s.%s is set by the chart" $section $key) }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- $config := mergeOverwrite (include "rookery.defaultConfig" . | fromYaml) (deepCopy .Values.config) $fixed }}
  {{- include "rookery.toml" (list "" $config) | trim }}
{{- end }}
