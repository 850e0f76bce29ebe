"""Prepares the volumes of a pod as the kubelet does."""
import base64
import os
import pathlib
import shutil
import tempfile

from control_plane import ApiError


def project(directory, files, mode, group):
    """Writes a Secret or ConfigMap.  Each name is a link into ..data, and ..data is a link to a directory that every
    change replaces.  The files belong to root, and fsGroup may read them."""
    directory.mkdir(parents=True, exist_ok=True)
    os.chown(directory, 0, group or 0)
    directory.chmod(0o3777 if group else 0o1777)
    fresh = pathlib.Path(tempfile.mkdtemp(prefix="..20", dir=directory))
    fresh.chmod(0o2755)
    for name, content in files.items():
        (fresh / name).write_bytes(content)
        (fresh / name).chmod(mode | 0o440 if group else mode)
    link = directory / "..data"
    old = link.resolve() if link.exists() else None
    (directory / "..data_tmp").symlink_to(fresh.name)
    (directory / "..data_tmp").replace(link)
    linked = {path.name for path in directory.iterdir() if not path.name.startswith("..")}
    for name in files.keys() - linked:
        (directory / name).symlink_to(f"..data/{name}")
    for name in linked - files.keys():
        (directory / name).unlink()
    if old:
        shutil.rmtree(old)


def attach(directory, group):
    """Gives a volume the look of a fresh ext4 whose files were handed to fsGroup."""
    if directory.exists():
        return
    (directory / "lost+found").mkdir(parents=True)
    for path, mode in ((directory, 0o755), (directory / "lost+found", 0o700)):
        os.chown(path, 0, group or 0)
        path.chmod(mode | 0o2770 if group else mode)


class Volumes:
    def __init__(self, plane, pod, directory):
        self.plane, self.directory = plane, directory
        self.objects = f"/api/v1/namespaces/{pod['metadata']['namespace']}"
        self.group = pod["spec"]["securityContext"].get("fsGroup")
        self.volumes = pod["spec"].get("volumes", [])
        self.paths, self.versions = {}, {}

    def refresh(self):
        for volume in self.volumes:
            name = volume["name"]
            if "secret" in volume:
                self.project(name, f"secrets/{volume['secret']['secretName']}", base64.b64decode, volume["secret"]["defaultMode"])
            elif "configMap" in volume:
                self.project(name, f"configmaps/{volume['configMap']['name']}", str.encode, volume["configMap"]["defaultMode"])
            elif "emptyDir" in volume:
                self.paths[name] = self.directory / name
                self.paths[name].mkdir(parents=True, exist_ok=True)
                self.paths[name].chmod(0o777)
            elif name not in self.paths:
                claim = self.plane.call(
                    "GET", f"{self.objects}/persistentvolumeclaims/{volume['persistentVolumeClaim']['claimName']}")
                bound = self.plane.call("GET", f"/api/v1/persistentvolumes/{claim['spec']['volumeName']}")
                self.paths[name] = pathlib.Path(bound["spec"]["hostPath"]["path"])
                attach(self.paths[name], self.group)

    def project(self, name, path, decode, mode):
        try:
            source = self.plane.call("GET", f"{self.objects}/{path}")
        except ApiError as error:
            if error.status == 404 and name in self.paths:  # a running pod keeps the files of a deleted object
                return
            raise
        if self.versions.get(name) != source["metadata"]["resourceVersion"]:
            self.versions[name] = source["metadata"]["resourceVersion"]
            self.paths[name] = self.directory / name
            project(self.paths[name], {key: decode(value) for key, value in source["data"].items()}, mode, self.group)
