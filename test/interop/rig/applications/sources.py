"""The real applications in programs/applications, and how a version of each is put on disk.

Each one answers / after 80 ms with the request's body and `X-Worker: app-VERSION`, and has a websocket at /echo.
"""
import pathlib
import shutil
import subprocess
from typing import NamedTuple

from rig import PROGRAMS

# This version exits at its start, because it needs the library MISSING.
BROKEN, MISSING = "broken", "no_such_library"
# This version starts, and answers every request with 500.
FAILING = "failing"
# A Node that is not Debian's does not look for Debian's modules by itself.
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin", "NODE_PATH": "/usr/share/nodejs", "PYTHONDONTWRITEBYTECODE": "1"}
JARS = ":".join(f"/usr/share/java/tomcat10-{name}.jar"
                for name in ("embed-core", "embed-websocket", "annotations-api"))


class Application(NamedTuple):
    name: str
    source: str
    command: str
    library: str  # The broken version asks for MISSING in place of this library.
    port_expression: str = ""  # The source reads $PORT with this expression.
    build: str = ""
    fixed_port: int | None = None

    def on_port(self, port):
        """Returns the same application with that port written into its source."""
        return self._replace(fixed_port=port)

    def install(self, folder, version):
        shutil.copytree(f"{PROGRAMS}/applications/{self.name}", folder, dirs_exist_ok=True)
        source = pathlib.Path(folder, self.source)
        text = source.read_text(encoding="utf-8").replace("VERSION", version)
        if version == BROKEN:
            text = text.replace(self.library, MISSING)
        if version == FAILING:
            text = text.replace("200", "500")
        if self.fixed_port:
            text = text.replace(self.port_expression, f'"{self.fixed_port}"')
        source.write_text(text, encoding="utf-8")
        if self.build:
            subprocess.run(self.build.split(), cwd=folder, check=True)
        return folder


EXPRESS = Application("node", "server.js", "npm start", "express", "process.env.PORT")
AIOHTTP = Application("python", "app.py", "gunicorn --worker-class aiohttp.GunicornWebWorker app:app", "asyncio")
PUMA = Application("ruby", "config.ru", "puma", "websocket/driver")
TOMCAT = Application("java", "App.java", f"java -XX:TieredStopAtLevel=1 -cp {JARS}:. App",
                     "java.sql.Driver", 'System.getenv("PORT")', f"ecj -17 -nowarn -proc:none -cp {JARS} App.java")
