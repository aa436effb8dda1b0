# shellcheck shell=bash
# Checks that stop a script before it changes the wrong installation.

require_secrets() {
  [ -f "$directory/secrets/kustomization.yaml" ] ||
    fail "$directory/secrets is missing. It is not in Git, so copy it from where you keep it"
}

# Kubernetes refuses to replace secrets that do not exist, or that have another namespace or installation ID.
# Its refusal quotes the secrets, so it is not shown.
confirm_installation() {
  step "Checking that $directory is the installation in the namespace $namespace"
  kube replace -k "$directory/secrets" --dry-run=server >/dev/null 2>&1 ||
    fail "cannot confirm that $directory is the installation in the namespace $namespace. Check that kubectl reaches the intended cluster, that both names are right, and that $directory/secrets exists and has been applied"
}

# Only the secrets have the installation ID. An overlay of the user's own, or a clone of its repository, has none.
confirm_installation_if_secrets() {
  if [ -f "$directory/secrets/kustomization.yaml" ]; then
    confirm_installation
  else
    step "Not checking the installation ID, because $directory/secrets is missing"
  fi
}

confirm_overlay_namespace() {
  local manifests
  step "Checking the namespace of the overlay in $directory"
  manifests=$(kubectl kustomize "$directory")
  grep -Eq "^  namespace: \"?$namespace\"?$" <<<"$manifests" ||
    fail "the overlay in $directory does not have the namespace $namespace"
}

# `confirm_not_started ADVICE`. The scaler records the ID of the cluster before the cluster can store a key.
confirm_not_started() {
  local cluster
  step 'Checking that the cluster has not started'
  cluster=$(field configmap/flotilla-scaler .data.clusterId)
  [ -z "$cluster" ] || fail "the cluster has started: $1"
}
