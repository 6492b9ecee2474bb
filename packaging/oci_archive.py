# SPDX-License-Identifier: Apache-2.0
"""Writes an OCI image archive with one single-layer image for each root directory."""

import argparse
import gzip
import hashlib
import json
import shlex
import shutil
import tarfile
import tempfile
from pathlib import Path
from typing import Any

Json = dict[str, Any]

MEDIA_TYPE = "application/vnd.oci.image."
PATH = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


def settings_of(dockerfile: Path) -> Json:
    """How a container of the file's last stage starts."""
    stage = dockerfile.read_text(encoding="utf-8").replace("\\\n", " ").rpartition("\nFROM ")[2]
    settings: Json = {"Env": [PATH]}
    for line in stage.splitlines()[1:]:
        match line.split(maxsplit=1):
            case ["USER", user]:
                settings["User"] = user
            case ["WORKDIR", directory]:
                settings["WorkingDir"] = directory
            case ["VOLUME", directory]:
                settings["Volumes"] = {directory: {}}
            case ["EXPOSE", ports]:
                settings["ExposedPorts"] = {f"{port}/tcp": {} for port in ports.split()}
            case ["LABEL", labels]:
                settings["Labels"] = dict(label.split("=", 1) for label in shlex.split(labels))
            case ["ENTRYPOINT" | "CMD" as name, words]:
                settings[name.capitalize()] = json.loads(words)
            case [name, _] if name not in ("COPY", "RUN") and not name.startswith("#"):
                raise SystemExit(f"{dockerfile}: {Path(__file__).name} does not support {name}")
    return settings


def digest_of(path: Path) -> str:
    with path.open("rb") as file:
        return "sha256:" + hashlib.file_digest(file, "sha256").hexdigest()


def owned_by_root(entry: tarfile.TarInfo) -> tarfile.TarInfo:
    entry.uid = entry.gid = 0
    entry.uname = entry.gname = ""
    entry.mode &= 0o1777  # no setuid or setgid
    entry.mtime = int(entry.mtime)  # a fraction would need an extended header
    return entry


def write_layer(root: Path, settings: Json, path: Path) -> None:
    """The volumes and the mount points for credentials belong to the image's user, and all else to root."""
    accounts = (line.split(":") for line in (root / "etc/passwd").read_text(encoding="utf-8").splitlines())
    user, group = next((int(fields[2]), int(fields[3])) for fields in accounts if fields[0] == settings["User"])

    def with_owner(entry: tarfile.TarInfo) -> tarfile.TarInfo:
        owned_by_root(entry)
        if f"/{entry.name}" in settings["Volumes"] or entry.name.partition("/")[0] == "credentials":
            entry.uid, entry.gid = user, group
        return entry

    with tarfile.open(path, "w") as layer:
        for child in sorted(root.iterdir()):
            layer.add(child, child.name, filter=with_owner)


class Layout:
    """The directory that becomes the archive. The add_ methods return a descriptor of the new blob."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.pending = directory / "pending"
        (directory / "blobs/sha256").mkdir(parents=True)

    def add_pending(self, kind: str) -> Json:
        digest = digest_of(self.pending)
        blob = self.pending.rename(self.directory / "blobs" / digest.replace(":", "/"))
        return {"mediaType": MEDIA_TYPE + kind, "digest": digest, "size": blob.stat().st_size}

    def add_json(self, kind: str, content: Json) -> Json:
        self.pending.write_text(json.dumps(content), encoding="utf-8")
        return self.add_pending(f"{kind}.v1+json")

    def add_image(self, root: Path, settings: Json, gzip_level: int) -> Json:
        plain = self.directory / "layer.tar"
        write_layer(root, settings, plain)
        with plain.open("rb") as source, gzip.GzipFile(self.pending, "wb", gzip_level, mtime=0) as target:
            shutil.copyfileobj(source, target)
        layer = self.add_pending("layer.v1.tar+gzip")
        platform = {"os": "linux", "architecture": root.name}
        config = self.add_json("config", {**platform, "config": settings,
                                          "rootfs": {"type": "layers", "diff_ids": [digest_of(plain)]}})
        plain.unlink()
        return {**self.add_json("manifest", document("manifest", config=config, layers=[layer])), "platform": platform}

    def write_archive(self, images: list[Json], tag: str, path: Path) -> None:
        index = self.add_json("index", document("index", manifests=images))
        index["annotations"] = {"org.opencontainers.image.ref.name": tag}
        (self.directory / "index.json").write_text(json.dumps(document("index", manifests=[index])), encoding="utf-8")
        (self.directory / "oci-layout").write_text(json.dumps({"imageLayoutVersion": "1.0.0"}), encoding="utf-8")
        with tarfile.open(path, "w") as archive:
            for name in ("oci-layout", "index.json", "blobs"):
                archive.add(self.directory / name, name, filter=owned_by_root)


def document(kind: str, **fields: object) -> Json:
    return {"schemaVersion": 2, "mediaType": f"{MEDIA_TYPE}{kind}.v1+json", **fields}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--dockerfile", type=Path, required=True, help="gives the user, ports, entry point and so on")
    parser.add_argument("--tag", required=True)
    parser.add_argument("--gzip-level", type=int, required=True)
    parser.add_argument("archive", type=Path)
    parser.add_argument("roots", type=Path, nargs="+", help="each named after its architecture: amd64, arm64")
    arguments = parser.parse_args()
    settings = settings_of(arguments.dockerfile)
    with tempfile.TemporaryDirectory() as scratch:
        layout = Layout(Path(scratch))
        images = [layout.add_image(root, settings, arguments.gzip_level) for root in arguments.roots]
        layout.write_archive(images, arguments.tag, arguments.archive)


if __name__ == "__main__":
    main()
