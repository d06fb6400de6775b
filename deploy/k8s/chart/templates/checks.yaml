{{- /* Refuses values that are wrong in a way that the schema can't express, before Helm changes anything. */}}
{{- $name := include "rookery.name" . }}
{{- /* Leaves room for the suffixes that the chart and Kubernetes add: a label's value has at most 63 characters. */}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,44}$" $name) }}
  {{- fail (printf "%s must begin with a letter, and have no dots and at most 45 characters: set fullnameOverride" $name) }}
{{- end }}

{{- $proxy := .Values.proxy | default dict }}
{{- $trusted := (.Values.config.listen).trusted_proxies | default list }}
{{- /* `helm upgrade --reuse-values` keeps this default of earlier charts. */}}
{{- if eq (toJson $trusted) `["10.0.0.0/8","172.16.0.0/12","192.168.0.0/16","100.64.0.0/10","fc00::/7"]` }}
  {{- fail "config.listen.trusted_proxies has all private networks, so every pod could forge a client's IP address: set it to [], and name your ingress controller in proxy.namespace and proxy.podLabels" }}
{{- else if ne (empty $proxy.namespace) (empty $proxy.podLabels) }}
  {{- fail "set both proxy.namespace and proxy.podLabels, or neither" }}
{{- else if not (or $proxy.namespace $trusted) }}
  {{- fail "name the pods of your ingress controller or Gateway in proxy.namespace and proxy.podLabels, or a load balancer's network in config.listen.trusted_proxies: otherwise, all clients would share the limits of one IP address" }}
{{- end }}

{{- /* The server refuses such a name. The check's Job finds more mistakes, but by default it does not run under Argo CD. */}}
{{- range .Values.extraEnv }}
  {{- $variable := upper (.name | default "") }}
  {{- if and (regexMatch "^ROOKERY.*__" $variable) (not (hasPrefix "ROOKERY__" $variable)) }}
    {{- fail (printf "%s in extraEnv is misspelt: the names of variables are ROOKERY__SECTION__KEY" .name) }}
  {{- end }}
{{- end }}

{{- with .Values.cluster }}
  {{- if and .autoscaling.enabled (or (not .replicas) (gt (int .replicas) (int .autoscaling.maxReplicas))) }}
    {{- fail "cluster.replicas must be between 1 and cluster.autoscaling.maxReplicas" }}
  {{- end }}
{{- end }}

{{- if and (include "rookery.copies" .) (not (dig "files" "store" "" .Values.config)) }}
  {{- fail "cluster.fromSingleServer needs a bucket for the uploaded files: set config.files.store=s3, or `off` if there are none" }}
{{- end }}

{{- range $key, $location := pick (.Values.backup | default dict) "to" "restoreFrom" }}
  {{- if and $location $.Values.database.contactPoints }}
    {{- fail (printf "backup.%s is for a single server: remove it, and back up a cluster with the tools of its database" $key) }}
  {{- else if hasPrefix "/" $location }}
    {{- $isMounted := false }}
    {{- range $.Values.extraVolumeMounts }}
      {{- $isMounted = or $isMounted (hasPrefix (print (clean .mountPath) "/") (print (clean $location) "/")) }}
    {{- end }}
    {{- if not $isMounted }}
      {{- fail (printf "backup.%s is not in a volume of its own: add one to extraVolumes and extraVolumeMounts, or use a bucket" $key) }}
    {{- end }}
  {{- end }}
{{- end }}
