name: Kubernetes installation

on:
  pull_request:
    paths: [deploy/**, test/long/kubernetes/**]

permissions:
  contents: read

jobs:
  install:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: |
          .ci/install-programs "$RUNNER_TEMP/programs"
          echo "$RUNNER_TEMP/programs/bin" >>"$GITHUB_PATH"
      - run: npm run test:long -- kubernetes --only install,rollout,first-attempt
        env:
          FLOTILLA_KUBERNETES: kind
