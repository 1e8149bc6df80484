# A GitHub Actions workflow that deploys one pipeline at a time. The same command works in other CI systems.
# The runner needs holdfast, access to the Redis servers, and their URLs in the secret HOLDFAST_NODES.
# --owner shows waiting pipelines who holds the lock. exec lets holdfast receive and forward a cancellation.
# With --signal-command-only, a cancellation goes to ./deploy.sh alone. Its current step goes on under the lock, but
# the runner kills everything after its own time limit, which may be only seconds.
# The script needs trap 'exit 130' INT, or bash ignores the cancellation and goes on with the next step.
# Pipelines deploy in order of arrival, not of commits. If that matters, make ./deploy.sh refuse older commits.
#
# - The step fails with the script's status, or with 75 if the lock is still held after 30 minutes.
# - If the runner crashes, the lock expires within 30 s.
# - If it loses a majority of the Redis servers, the script is stopped, perhaps halfway, and the status is 74.
name: Deploy
on:
  push:
    branches: [main]
jobs:
  deploy:
    runs-on: self-hosted
    steps:
      - uses: actions/checkout@v4
      - name: Deploy
        env:
          HOLDFAST_NODES: ${{ secrets.HOLDFAST_NODES }}
        run: |
          url="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/actions/runs/$GITHUB_RUN_ID"
          exec holdfast run --wait 30m --ttl 30s --owner "$url" --signal-command-only deploy:production -- ./deploy.sh
