# The rules by which CI compares these files with the last release. See docs/releasing.md.
version: v2
breaking:
  use:
    # The strictest category, because users generate code from these files and JSON requests use the field names.
    - FILE
