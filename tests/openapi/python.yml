# Settings of openapi-python-client.
package_name_override: rookery
# No formatter.
post_hooks: []
# Media types that it does not know.
content_type_overrides:
  application/offset+octet-stream: application/octet-stream
  application/yaml: text/plain
