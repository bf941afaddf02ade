"""Validates the manifests in packaging/kubernetes with a real API server. There is no kubelet, so no pods run."""
import pathlib
import subprocess

from rig import ROOT, check, etcd, test, wait_until
from rig.platforms import tools

TOOLS = ["kubernetes"]
MANIFESTS = pathlib.Path(ROOT, "packaging", "kubernetes")
TOKEN = "of-this-test"
# The API server must reject each of these edits, given as (file, old text, new text, text expected in the error).
MISTAKES = [
    ("attached.yaml", "readinessProbe:", "readyProbe:", "readyProbe"),
    ("volume.yaml", "{name: program, emptyDir", "{name: other, emptyDir", "volumeMounts"),
    ("haproxy.yaml", "runAsNonRoot: true", "runAsNonRoot: false", "PodSecurity"),
]


def start_api_server(scene):
    """Starts kube-apiserver, and returns a function that runs kubectl against it."""
    programs, key = f"{tools.folder_of('kubernetes')}/bin", scene.path("accounts.key")
    subprocess.run(["openssl", "genrsa", "-out", key, "2048"], check=True, capture_output=True)
    pathlib.Path(scene.path("tokens.csv")).write_text(f"{TOKEN},admin,1,system:masters\n", encoding="utf-8")
    scene.run("kube-apiserver", [
        f"{programs}/kube-apiserver", f"--etcd-servers={etcd.Cluster(scene).nodes[0].url}", "--bind-address=127.0.0.1",
        f"--cert-dir={scene.path('certificates')}", f"--token-auth-file={scene.path('tokens.csv')}",
        f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}",
        "--service-account-issuer=https://localhost", "--service-cluster-ip-range=10.96.0.0/24"], env={})

    def kubectl(*words, text=""):
        return subprocess.run([f"{programs}/kubectl", "--server=https://127.0.0.1:6443", f"--token={TOKEN}",
                               f"--certificate-authority={scene.path('certificates/apiserver.crt')}", *words],
                              input=text, env={"HOME": scene.dir}, capture_output=True, text=True, timeout=60,
                              check=False)
    wait_until(lambda: kubectl("get", "namespace", "default").returncode == 0, 120, "the API server", every=1)
    return kubectl


@test(seconds=300)
def test_kubernetes_accepts_the_manifests_in_a_restricted_namespace(scene):
    kubectl = start_api_server(scene)
    labelled = kubectl("label", "namespace", "default", "pod-security.kubernetes.io/warn=restricted")
    check(labelled.returncode == 0, labelled.stderr)

    def apply(text):
        return kubectl("apply", "--dry-run=server", "--validate=strict", "--warnings-as-errors", "-f", "-", text=text)
    for path in sorted(MANIFESTS.iterdir()):
        done = apply(path.read_text(encoding="utf-8"))
        check(done.returncode == 0 and "deployment.apps/" in done.stdout, f"{path.name}: {done.stderr}")
    for name, old, new, named in MISTAKES:
        done = apply((MANIFESTS / name).read_text(encoding="utf-8").replace(old, new))
        check(done.returncode != 0 and named in done.stderr, f"{new} in {name} was not refused: {done.stderr}")
