apiVersion: v1
kind: ServiceAccount
{{ include "rookery.metadata" (list . "") }}
automountServiceAccountToken: false
