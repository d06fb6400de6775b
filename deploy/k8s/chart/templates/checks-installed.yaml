{{- /* Refuses values that don't fit what is installed. Without access to Kubernetes (helm template, Argo CD), nothing is checked. */}}

{{- /* Takes a size such as 1.5Gi, which Kubernetes stores as 1536Mi. */}}
{{- define "rookery.bytes" }}
  {{- $units := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 "m" 0.001 }}
  {{- mulf (regexFind "^[0-9.]+" .) (regexFind "[A-Za-z]*$" . | get $units) | floor | int64 }}
{{- end }}

{{- /* Takes a namespace, the names of Secrets that are mounted at /secrets, and a path. Empty if none of them has that file. */}}
{{- define "rookery.secretFile" }}
  {{- $content := "" }}
  {{- range index . 1 }}
    {{- $data := (lookup "v1" "Secret" (first $) .).data | default dict }}
    {{- $content = last $ | trimPrefix "/secrets/" | get $data | b64dec | trim | default $content }}
  {{- end }}
  {{- $content }}
{{- end }}

{{- if include "rookery.seesKubernetes" . }}
{{- $name := include "rookery.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $isCluster := not (empty .Values.database.contactPoints) }}
{{- $installed := lookup "apps/v1" "StatefulSet" $namespace $name }}
{{- $claimName := include "rookery.claim" . }}
{{- $claim := lookup "v1" "PersistentVolumeClaim" $namespace $claimName }}

{{- /* The data must not stay behind. */}}
{{- if $installed }}
  {{- if and $isCluster $installed.spec.volumeClaimTemplates }}
    {{- fail "an upgrade can't switch from a single server to a cluster: run `helm uninstall`, which keeps the data, and then `helm install` with cluster.fromSingleServer=true" }}
  {{- else if not (or $isCluster $installed.spec.volumeClaimTemplates) }}
    {{- fail "an upgrade can't switch from a cluster to a single server, because the data would stay behind: check database.contactPoints" }}
  {{- end }}
{{- else if and $isCluster $claim (not .Values.cluster.fromSingleServer) }}
  {{- fail (printf "the PersistentVolumeClaim %s has a single server's data: set cluster.fromSingleServer=true to copy it, or delete the claim" $claimName) }}
{{- else if and (include "rookery.copies" .) (not $claim) }}
  {{- fail (printf "cluster.fromSingleServer is set, but the PersistentVolumeClaim %s is missing: check the release's name and namespace, or remove the value" $claimName) }}
{{- end }}

{{- /* Kubernetes would refuse these changes only after Helm has replaced the configuration. */}}
{{- with ($installed.spec).volumeClaimTemplates }}
  {{- $template := (first .).spec }}
  {{- $size := $.Values.persistence.size }}
  {{- $sizes := list }}
  {{- range list $template $claim.spec | compact }}
    {{- $sizes = include "rookery.bytes" .resources.requests.storage | append $sizes }}
  {{- end }}
  {{- if not (has (include "rookery.bytes" $size) $sizes) }}
    {{- $patch := dict "spec" (dict "resources" (dict "requests" (dict "storage" $size))) | toJson }}
    {{- fail (printf "persistence.size is not the volume's size. To enlarge it, first run: kubectl patch pvc -n %s %s --patch '%s'" $namespace $claimName $patch) }}
  {{- else if ne $.Values.persistence.storageClass ($template.storageClassName | default "") }}
    {{- fail "persistence.storageClass can't change: install from a backup to move to another class" }}
  {{- else if not (has ($.Values.podManagementPolicy | default "") (list "" $installed.spec.podManagementPolicy)) }}
    {{- fail "podManagementPolicy can't change: run `helm uninstall`, which keeps the data, and then `helm install`" }}
  {{- end }}
{{- end }}

{{- /* A proxy that is not recognised puts all clients behind one IP address. A parent chart may create the proxy's pods later. */}}
{{- if and (.Values.proxy).namespace (not (include "rookery.hasParent" .)) }}
  {{- $proxy := .Values.proxy }}
  {{- $pods := list }}
  {{- range $pod := (lookup "v1" "Pod" $proxy.namespace "").items }}
    {{- $matches := true }}
    {{- range $label, $value := $proxy.podLabels }}
      {{- $matches = and $matches (eq $value (get ($pod.metadata.labels | default dict) $label)) }}
    {{- end }}
    {{- if $matches }}{{ $pods = append $pods $pod }}{{ end }}
  {{- end }}
  {{- if not $pods }}
    {{- fail (printf "no pod in the namespace %s has the labels in proxy.podLabels: compare them with `kubectl get pods -n %s --show-labels`" $proxy.namespace $proxy.namespace) }}
  {{- else if and (first $pods).spec.hostNetwork (not (.Values.config.listen).trusted_proxies) }}
    {{- fail "the pods in `proxy` use their node's network, so their requests can come from another address of the node: put the nodes' addresses, also those of their tunnels, into config.listen.trusted_proxies" }}
  {{- end }}
{{- end }}

{{- /* The check's pod would only wait for these. */}}
{{- if include "rookery.hasCheck" . }}
  {{- with include "rookery.missingResources" . }}
    {{- fail (printf "the %s is missing in the namespace %s: create it first" (splitList ", " . | first) $namespace) }}
  {{- end }}
{{- end }}

{{- /*
The secret with which running servers encrypt their keys has to stay, at least as the previous one. If no server runs, the installed
secret may be the wrong one.
*/}}
{{- if ($installed.status).readyReplicas }}
  {{- $pod := $installed.spec.template.spec }}
  {{- $oldSecrets := list }}
  {{- range $pod.volumes }}
    {{- if eq .name "secrets" }}
      {{- $oldSecrets = (.secret).secretName | append $oldSecrets }}
      {{- range (.projected).sources }}{{ $oldSecrets = .secret.name | append $oldSecrets }}{{ end }}
    {{- end }}
  {{- end }}
  {{- $oldConfig := get ((lookup "v1" "ConfigMap" $namespace $name).data | default dict) "rookery.toml" }}
  {{- $oldPath := regexFind `(?m)^auth\.seal_secret_file = .*$` $oldConfig | trimPrefix "auth.seal_secret_file = " | trimAll `"` }}
  {{- $old := include "rookery.secretFile" (list $namespace (compact $oldSecrets) $oldPath) }}

  {{- $secrets := prepend .Values.secrets.extra (include "rookery.secret" .) }}
  {{- $auth := (mergeOverwrite (include "rookery.defaultConfig" . | fromYaml) (deepCopy .Values.config)).auth }}
  {{- $mayKeep := false }}
  {{- range list $auth.seal_secret_file $auth.seal_secret_file_previous | compact }}
    {{- $isUnknown := not (hasPrefix "/secrets/" .) }}
    {{- $mayKeep = or $mayKeep $isUnknown (eq $old (include "rookery.secretFile" (list $namespace $secrets .))) }}
  {{- end }}
  {{- if and $old (not $mayKeep) (has "serve" (first $pod.containers).args) }}
    {{- fail (printf "the new values have another secret in %s, which can't decrypt the keys in the database: keep the secret, or name the old one in config.auth.seal_secret_file_previous" $auth.seal_secret_file) }}
  {{- end }}
{{- end }}
{{- end }}
