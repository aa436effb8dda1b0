packages:
  - examples
  - packages/*
  - test
  - tools/api-reference
  - tools/keyv-suite
  - tools/openapi-client

# Install scripts that may run: the native parts of LMDB and msgpackr.
allowBuilds:
  lmdb: true
  msgpackr-extract: true

# Keyv's test suite does not import these. It runs on our vitest.
overrides:
  "@keyv/test-suite>@vitest/coverage-v8": "-"
  "@keyv/test-suite>sqlite3": "-"
  "@keyv/test-suite>vitest": "-"

# Versions are exact, and the lockfile names no registry.
savePrefix: ""
lockfileIncludeTarballUrl: false

# npx runs the exact pnpm of the packageManager field, so pnpm need not manage its own version.
pmOnFail: ignore
updateNotifier: false
