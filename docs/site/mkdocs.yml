# The documentation site. Build it with deploy/site.
site_name: Tandem
site_description: A fault-tolerant messaging server with an HTTP and JSON API
docs_dir: ..
site_dir: ../../.build-site
exclude_docs: /site/
use_directory_urls: false
hooks: [hooks.py]
watch: [../../README.md, ../../openapi.yaml]

# hooks.py adds index.md (the README), contents.md (docs/README.md) and reference/api.md with the pages that follow it.
nav:
  # The pages that a newcomer needs, in reading order. contents.py limits their total length.
  - Start here:
      - Quick start: index.md
      - use/concepts.md
      - use/sending.md
      - use/reading.md
      - use/streaming.md
      - reference/http.md
      - reference/guarantees.md
      - operate/operating.md
      - operate/monitoring.md
      - contents.md
  - Optional features:
      - Clients:
          - use/libraries.md
          - use/clients.md
          - use/languages.md
          - use/integrations.md
      - Messaging:
          - use/chat.md
          - use/scheduling.md
          - use/webhooks.md
      - Queues:
          - use/consumers.md
          - use/tutorial.md
          - use/workers.md
          - use/jobs.md
          - use/routing.md
          - use/patterns.md
          - use/tasks.md
          - use/django.md
          - use/sqs.md
          - use/troubleshooting.md
  - Operations:
      - Install:
          - operate/deployment.md
          - operate/containers.md
          - operate/kubernetes.md
          - operate/regions.md
      - Configure:
          - operate/setup.md
          - operate/retention.md
      - Secure:
          - operate/authentication.md
          - operate/identity-providers.md
          - SECURITY.md
      - Maintain:
          - operate/console.md
          - operate/alerts.md
          - operate/backup.md
          - operate/recovery.md
          - operate/membership.md
          - operate/upgrading.md
      - Scale:
          - operate/gateway.md
  - Reference:
      - use/faq.md
      - reference/errors.md
      - reference/command.md
      - reference/options.md
      - reference/compatibility.md
      - reference/failures.md
      - reference/limits.md
      - reference/retention-details.md
      - reference/metrics.md
      - reference/performance.md
      - reference/gateway-behavior.md
      - reference/chats-at-scale.md
      - reference/glossary.md
      - CHANGELOG.md
      - API:
          - reference/api.md
  - Contributing:
      - CONTRIBUTING.md
      - develop/design.md
      - develop/architecture.md
      - develop/replication.md
      - develop/leasing.md
      - develop/queues.md
      - develop/retention.md
      - develop/testing.md
      - develop/documentation.md
      - develop/releasing.md

# With --strict, each warning fails the build.
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

extra:
  # Factors for the search ranking, by the start of a page's path. The last match applies. Front matter would clutter
  # the Markdown files.
  search_boost:
    CHANGELOG.md: 0.3
    CONTRIBUTING.md: 0.5
    contents.md: 0.3
    develop/: 0.3
    reference/: 0.7
    reference/api/: 1
    reference/api/conventions.md: 0.5
    reference/api/objects.md: 0.3
    reference/gateway-behavior.md: 0.4
    reference/guarantees.md: 1.2
    reference/limits.md: 1
    reference/options.md: 0.3
    use/sending.md: 1.2
    use/sqs.md: 0.7

theme:
  name: material
  # The theme's default fonts come from Google.
  font: false
  logo: assets/logo.svg
  favicon: assets/logo.svg
  features:
    [content.code.copy, content.tabs.link, navigation.footer, navigation.sections, navigation.tabs, search.highlight]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: { icon: material/weather-night, name: Switch to dark mode }
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: { icon: material/weather-sunny, name: Switch to light mode }
extra_css: [assets/site.css]

plugins:
  - search:
      # Also splits at the punctuation of code, so that a search finds a flag, a field or a part of a route.
      separator: '[\s\-,:;!=?&/()\[\]{}"`]+|\.(?!\d)'
      # With the default of 1000, one word in a heading would beat a section that has all words of the query.
      fields: { title: { boost: 8.0 } }

markdown_extensions:
  - attr_list
  - def_list
  - md_in_html
  - tables
  - toc:
      permalink: true
      # The same anchors as on GitHub.
      slugify: !!python/object/apply:pymdownx.slugs.slugify { kwds: { case: lower } }
  - pymdownx.highlight
  - pymdownx.tabbed: { alternate_style: true }
  - pymdownx.superfences:
      custom_fences:
        - name: mermaid
          class: mermaid
          format: !!python/name:pymdownx.superfences.fence_code_format
