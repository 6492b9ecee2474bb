#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Pushes a release's image to REPOSITORY:VERSION, and then the Helm chart, with that image as its default, to
# REPOSITORY/charts/ballast. Needs skopeo and helm, both logged in.
set -euo pipefail
# shellcheck source=packaging/build_facts.sh
. "$(dirname "$(readlink -f "$0")")/build_facts.sh"

[ $# = 3 ] || fail "usage: publish.sh OCI_ARCHIVE REGISTRY/REPOSITORY VERSION"
archive="$1"
repository="${2,,}" # registries refuse capitals, which GitHub's names may have
version="${3#v}"
[[ "$repository" =~ ^[a-z0-9.:-]+(/[a-z0-9._-]+)+$ ]] || fail "'$2' is not REGISTRY/REPOSITORY"
[[ "$version" =~ ^[0-9]+(\.[0-9]+){2}(-[0-9A-Za-z.-]+)?$ ]] || fail "'$3' is not a version such as 1.2.3 or 1.2.3-rc.1"
built=$(tar -xOf "$archive" index.json | sed -n 's/.*image\.ref\.name": "\([^"]*\)".*/\1/p')
[ "$built" = "${version%%-*}" ] || fail "the image has version $built, not $version"

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cp -r "$PACKAGING/helm/ballast" "$scratch"
values="$scratch/ballast/values.yaml"
grep -q '^image: ""' "$values" || fail "values.yaml has no line for the image"
sed -i "s|^image: \"\"|image: \"$repository:$version\"|" "$values"
helm package --version "$version" --app-version "$version" --destination "$scratch" "$scratch/ballast"

# The policy is about signatures of the source, which is a local file.
skopeo --insecure-policy copy --all --preserve-digests --retry-times 3 "oci-archive:$archive" \
  "docker://$repository:$version"
helm push "$scratch/ballast-$version.tgz" "oci://$repository/charts"
