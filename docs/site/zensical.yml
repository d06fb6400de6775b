# The configuration of Zensical. build.py adds the navigation, which it reads from docs/README.md.
site_name: Rookery
site_description: The manual of Rookery, an open-source chat server
site_url: !ENV [SITE_URL, null]
use_directory_urls: false
# check.py checks the links of the finished site.
validation: false
extra_css: [assets/site.css]

theme:
  custom_dir: theme
  font: false
  logo: assets/rook.svg
  favicon: assets/rook.svg
  features: [content.code.copy, navigation.footer, navigation.prune, navigation.sections, navigation.tabs, toc.follow]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: { icon: lucide/moon, name: Switch to the dark theme }
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: { icon: lucide/sun, name: Switch to the light theme }

markdown_extensions:
  - github_markdown
  - attr_list
  - toc:
      permalink: true
      toc_depth: 3
      # The same anchors as on GitHub.
      slugify: { object: pymdownx.slugs.slugify, kwds: { case: lower } }
  - pymdownx.highlight
  - pymdownx.superfences:
      custom_fences:
        - { name: mermaid, class: mermaid, format: pymdownx.superfences.fence_code_format }
