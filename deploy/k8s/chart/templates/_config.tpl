{{/* The keys that have to agree with the manifests. `config` can't set them. */}}
{{- define "rookery.fixedConfig" -}}
{{- $any := .Values.ipv6 | default false | ternary "[::]" "0.0.0.0" -}}
listen: {address: "{{ $any }}:8080", behind_proxy: true}
admin: {listen: "{{ $any }}:9090", token_file: /secrets/admin.token}
{{- if .Values.database.contactPoints }}
store: {kind: scylla}
scylla:
  contact_points: {{ toJson .Values.database.contactPoints }}
  replication: {{ quote .Values.database.replication }}
cluster:
  enabled: true
  gossip: "{{ $any }}:7100"
  link: "{{ $any }}:7101"
  # Each pod replaces it by its own address.
  advertise: 127.0.0.1
  seeds: ["{{ include "rookery.name" . }}-nodes:7100"]
  certificate: /link/tls.crt
  key: /link/tls.key
  ca: /link/ca.crt
{{- end }}
{{- /* null leaves a key out, so that the chart also runs a version without backups. */}}
{{- $backup := .Values.backup | default dict }}
backup:
  to: {{ $backup.to | default nil | toJson }}
  interval_s: {{ and $backup.to $backup.intervalSeconds | default nil | toJson }}
  keep: {{ and $backup.to $backup.keep | default nil | toJson }}
  restore_from: {{ $backup.restoreFrom | default nil | toJson }}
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

{{/*
Takes a prefix, a table and a map. Moves each value that has a URL with credentials from the table into the map, under the name of its
environment variable. The server can't read these keys from files.
*/}}
{{- define "rookery.moveCredentials" }}
  {{- $table := index . 1 }}
  {{- range $key, $value := $table }}
    {{- $variable := print (first $) "__" (upper $key) }}
    {{- if kindIs "map" $value }}
      {{- include "rookery.moveCredentials" (list $variable $value (last $)) }}
    {{- else if regexMatch `://[^/"]*@` (toJson $value) | or (and (eq $key "proxy") (contains "@" (toJson $value))) }}
      {{- $_ := set (last $) $variable (kindIs "slice" $value | ternary (join "," $value) $value) }}
      {{- $_ := unset $table $key }}
    {{- end }}
  {{- end }}
{{- end }}

{{/* Those variables, as YAML. Empty if there are none. */}}
{{- define "rookery.credentials" }}
  {{- $variables := dict }}
  {{- include "rookery.moveCredentials" (list "ROOKERY" (deepCopy .Values.config) $variables) }}
  {{- with $variables }}{{ toYaml . }}{{ end }}
{{- end }}

{{/* Takes the context and a table like `config`, and writes the text of rookery.toml. */}}
{{- define "rookery.configWith" }}
  {{- $fixed := include "rookery.fixedConfig" (first .) | fromYaml }}
  {{- range $section, $table := (first .).Values.config }}
    {{- range $key, $_ := $table }}
      {{- if hasKey (get $fixed $section | default dict) $key }}
        {{- fail (printf "config.%s.%s is set by the chart: see its values.yaml" $section $key) }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- $config := mergeOverwrite (include "rookery.defaultConfig" (first .) | fromYaml) (deepCopy (last .)) $fixed }}
  {{- with ((first .).Values.proxy).namespace }}
    {{- $service := printf "%s.%s.svc" (include "rookery.proxyService" (first $)) . }}
    {{- $_ := prepend ($config.listen.trusted_proxies | default list) $service | set $config.listen "trusted_proxies" }}
  {{- end }}
  {{- include "rookery.toml" (list "" $config) | trim }}
{{- end }}

{{/* The text of rookery.toml for a ConfigMap: without credentials. */}}
{{- define "rookery.config" }}
  {{- $public := deepCopy .Values.config }}
  {{- include "rookery.moveCredentials" (list "ROOKERY" $public (dict)) }}
  {{- include "rookery.configWith" (list . $public) }}
{{- end }}

{{/* The configuration that opens a single server's volume. If its files were in the bucket already, the folder has none to copy. */}}
{{- define "rookery.volumeConfig" }}
  {{- $config := mergeOverwrite (include "rookery.defaultConfig" . | fromYaml) (deepCopy .Values.config) }}
  {{- $auth := pick $config.auth "seal_secret_file" "seal_secret_file_previous" }}
  {{- $files := set (pick ($config.files | default dict) "folder") "store" "folder" }}
  {{- include "rookery.toml" (list "" (dict "auth" $auth "files" $files)) | trim }}
{{- end }}
