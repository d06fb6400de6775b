{{- /* The beginning of a policy. Takes the context, the policy's name, and the selector of its pods. */}}
{{- define "rookery.policy" -}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "rookery.metadata" (list (first .) (print "-" (index . 1))) }}
spec:
  podSelector: {{ last . }}
{{- end }}

{{- $labels := include "rookery.labels" . | fromYaml }}
{{- $all := dict "matchLabels" $labels | toJson }}
{{- $servers := dict "matchLabels" (include "rookery.serverLabels" . | fromYaml) | toJson }}
{{- $test := dict "matchLabels" (merge (dict "app.kubernetes.io/component" "test") $labels) | toJson }}
{{- $policy := .Values.networkPolicy }}

{{- if $policy.enabled }}
{{ include "rookery.policy" (list . "default-deny" $all) }}
  policyTypes: [Ingress, Egress]

{{ include "rookery.policy" (list . "dns" $all) }}
  policyTypes: [Egress]
  egress:
    {{- include "rookery.dnsRule" . | nindent 4 }}

{{ include "rookery.policy" (list . "clients" $servers) }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{protocol: TCP, port: http}]
      {{- with $policy.clients }}
      from: {{ toJson . }}
      {{- end }}

{{ include "rookery.policy" (list . "test-ingress" $servers) }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{protocol: TCP, port: http}, {protocol: TCP, port: admin}]
      from: [podSelector: {{ $test }}]

{{ include "rookery.policy" (list . "test-egress" $test) }}
  policyTypes: [Egress]
  egress:
    - ports: [{protocol: TCP, port: 8080}, {protocol: TCP, port: 9090}]
      to: [podSelector: {{ $servers }}]

{{- if .Values.serviceMonitor.enabled }}
{{ include "rookery.policy" (list . "metrics" $servers) }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{protocol: TCP, port: admin}]
      {{- with $policy.metrics }}
      from: {{ toJson . }}
      {{- end }}
{{- end }}

{{- if .Values.database.contactPoints }}
{{ include "rookery.policy" (list . "links" $servers) }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{protocol: UDP, port: 7100}, {protocol: TCP, port: 7101}]
      from: [podSelector: {{ $servers }}]
  egress:
    - ports: [{protocol: UDP, port: 7100}, {protocol: TCP, port: 7101}]
      to: [podSelector: {{ $servers }}]

{{ include "rookery.policy" (list . "database" $all) }}
  policyTypes: [Egress]
  egress:
    {{- include "rookery.databaseRule" . | nindent 4 }}
{{- end }}

{{- if $policy.push }}
{{ include "rookery.policy" (list . "push" $all) }}
  policyTypes: [Egress]
  egress:
    - to:
        - ipBlock:
            cidr: 0.0.0.0/0
            except: [10.0.0.0/8, 100.64.0.0/10, 169.254.0.0/16, 172.16.0.0/12, 192.168.0.0/16]
        - ipBlock:
            cidr: 2000::/3
      ports:
        - protocol: TCP
          port: 443
{{- end }}

{{- if $policy.services }}
{{ include "rookery.policy" (list . "services" $all) }}
  policyTypes: [Egress]
  egress:
    # At any address.
    - ports:
        - {protocol: TCP, port: 465} # mail with TLS
        - {protocol: TCP, port: 587} # mail with STARTTLS
        - {protocol: TCP, port: 9200} # OpenSearch
        - {protocol: TCP, port: 4317} # OTLP over gRPC
        - {protocol: TCP, port: 4318} # OTLP over HTTP
    # In the cluster and in private networks. Some network plug-ins match pods only by selectors, not by their addresses.
    - to:
        - namespaceSelector: {}
        - ipBlock: {cidr: 10.0.0.0/8}
        - ipBlock: {cidr: 100.64.0.0/10}
        - ipBlock: {cidr: 172.16.0.0/12}
        - ipBlock: {cidr: 192.168.0.0/16}
        - ipBlock: {cidr: "fc00::/7"}
      ports:
        - {protocol: TCP, port: 25} # a mail relay
        - {protocol: TCP, port: 3310} # clamd
        - {protocol: TCP, port: 9000} # an object store
{{- end }}

{{- if $policy.identityProvider.to }}
{{ include "rookery.policy" (list . "identity-provider" $servers) }}
  policyTypes: [Egress]
  egress:
    - to: {{ toJson $policy.identityProvider.to }}
      ports:
        {{- range $policy.identityProvider.ports }}
        - {protocol: TCP, port: {{ . }}}
        {{- end }}
{{- end }}

{{- if $policy.extraEgress }}
{{ include "rookery.policy" (list . "extra" $all) }}
  policyTypes: [Egress]
  egress: {{ toJson $policy.extraEgress }}
{{- end }}
{{- end }}
