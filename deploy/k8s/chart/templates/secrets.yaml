{{- /*
Each Secret is a hook that is rendered only while the Secret does not exist. Hooks are not among a release's resources, so no
upgrade, rollback or uninstallation touches them.
*/}}
{{- $name := include "rookery.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $needsMain := not (or .Values.secrets.existing (lookup "v1" "Secret" $namespace $name)) }}
{{- $hasLink := or .Values.secrets.existingLink (lookup "v1" "Secret" $namespace (print $name "-link")) }}
{{- $needsLink := and .Values.database.contactPoints (not $hasLink) }}

{{- if or $needsMain $needsLink }}
  {{- /* An API server returns a list object even if it has no items. Without an API server, lookup returns nothing. */}}
  {{- if not (lookup "v1" "ServiceAccount" $namespace "") }}
    {{- fail "without access to Kubernetes (helm template, Argo CD), each rendering would replace the secrets: set secrets.existing and, for a cluster, secrets.existingLink" }}
  {{- else if .Release.IsUpgrade }}
    {{- fail (printf "the Secret %s%s is missing, and an upgrade creates none: restore it, or name yours in `secrets`" $name (ternary "" "-link" $needsMain)) }}
  {{- end }}
{{- end }}

{{- if $needsMain }}
---
apiVersion: v1
kind: Secret
{{ include "rookery.metadata" (list . "") }}
  annotations:
    helm.sh/hook: pre-install
data:
  {{- range list "admin.token" "cluster.secret" "seal.secret" }}
  {{ . }}: {{ randAlphaNum 64 | b64enc }}
  {{- end }}
{{- end }}

{{- if $needsLink }}
{{- $authority := genCAWithKey "Rookery links" 3650 (genPrivateKey "ecdsa") }}
{{- $link := genSignedCertWithKey "any.rookery.internal" nil (list "any.rookery.internal") 3650 $authority (genPrivateKey "ecdsa") }}
---
apiVersion: v1
kind: Secret
{{ include "rookery.metadata" (list . "-link") }}
  annotations:
    helm.sh/hook: pre-install
data:
  ca.crt: {{ b64enc $authority.Cert }}
  tls.crt: {{ b64enc $link.Cert }}
  tls.key: {{ b64enc $link.Key }}
{{- end }}
