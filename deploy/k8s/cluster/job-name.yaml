# The migration's Job has the name of the ConfigMap, which ends with a hash of its content.
nameReference:
  - kind: ConfigMap
    fieldSpecs:
      - kind: Job
        path: metadata/name
# That content includes the image.
images:
  - kind: ConfigMap
    path: data/image
