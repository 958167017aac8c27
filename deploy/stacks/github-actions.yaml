# Copy this file to .github/workflows/deploy.yaml in the repository that holds your compose.yaml.
# deploy/docs/continuous-deployment.md explains the secrets and the variable that it needs.
name: Deploy

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

env:
  STACK: shop
  # The URL of a tarball or a Git repository. npm 12 installs from those only with --allow-remote and --allow-git.
  TALLSHIP_PACKAGE: ${{ vars.TALLSHIP_PACKAGE }}

jobs:
  diff:
    # Pull requests from forks and from Dependabot get no secrets.
    if: github.event.pull_request.head.repo.full_name == github.repository && github.actor != 'dependabot[bot]'
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - name: Install tsctl
        run: npm install --global --allow-git=all --allow-remote=all "${TALLSHIP_PACKAGE:?}"
      # The plan names the keys that change, and hides values that can be passwords.
      - name: Show what would change
        env:
          TALLSHIP_CREDENTIAL: ${{ secrets.TALLSHIP_READ_ONLY }}
        run: tsctl stack diff --prune "$STACK"

  # The cluster removes a preview three days after its last deploy, so closing the pull request needs no job.
  preview:
    # A fork's code must never run on a copy of the data, and Dependabot gets no secrets.
    if: github.event.pull_request.head.repo.full_name == github.repository && github.actor != 'dependabot[bot]'
    runs-on: ubuntu-latest
    concurrency:
      group: preview-${{ github.event.pull_request.number }}
      cancel-in-progress: false
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - name: Install tsctl
        run: npm install --global --allow-git=all --allow-remote=all "${TALLSHIP_PACKAGE:?}"
      # The password is a secret of the cluster, so it appears in no log.
      - name: Deploy a preview on a clone of the data
        env:
          TALLSHIP_CREDENTIAL: ${{ secrets.TALLSHIP_PREVIEW }}
          PULL_REQUEST: ${{ github.event.pull_request.number }}
        run: |
          set -o pipefail
          tsctl stack deploy --preview "pr-$PULL_REQUEST" --data-from "$STACK" --ttl 3d \
            --password-secret preview-password --prune --rollback-on-failure --timeout 5m --output json "$STACK" |
            sed 's/^/    /' >>"$GITHUB_STEP_SUMMARY"

  deploy:
    if: github.event_name == 'push'
    runs-on: ubuntu-latest
    # If your GitHub plan has environments, keep TALLSHIP_DEPLOYER in one that only main may use, and name it here:
    # environment: production
    # One deploy at a time. If this job is cancelled, the cluster still finishes the deploy, or rolls it back.
    concurrency:
      group: production
      cancel-in-progress: false
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - name: Install tsctl
        run: npm install --global --allow-git=all --allow-remote=all "${TALLSHIP_PACKAGE:?}"
      - name: Deploy, and roll back on failure
        env:
          TALLSHIP_CREDENTIAL: ${{ secrets.TALLSHIP_DEPLOYER }}
        run: |
          tsctl stack deploy --prune --rollback-on-failure --timeout 5m --output json \
            --message "${GITHUB_SHA::12} by $GITHUB_ACTOR" "$STACK" >"$RUNNER_TEMP/deploy.json"
      - name: Summarize
        if: always()
        env:
          TALLSHIP_CREDENTIAL: ${{ secrets.TALLSHIP_READ_ONLY }}
        run: tsctl stack history "$STACK" | cat - "$RUNNER_TEMP/deploy.json" | sed 's/^/    /' >>"$GITHUB_STEP_SUMMARY"
