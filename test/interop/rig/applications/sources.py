"""Describes the real applications in programs/applications, and installs a given version of each.

Every application responds to / after 80 ms, echoing the request body with the header `X-Worker: app-VERSION`. It also
serves a WebSocket at /echo."""
import pathlib
import shutil
import subprocess
from typing import NamedTuple

from rig import PROGRAMS

# The version BROKEN exits at startup, because it imports the nonexistent library MISSING.
BROKEN, MISSING = "broken", "no_such_library"
# The version FAILING starts normally, but responds to every request with 500.
FAILING = "failing"
# NODE_PATH lets a Node that was not installed from Debian find Debian's Node modules.
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin", "NODE_PATH": "/usr/share/nodejs", "PYTHONDONTWRITEBYTECODE": "1"}
JARS = ":".join(f"/usr/share/java/tomcat10-{name}.jar"
                for name in ("embed-core", "embed-websocket", "annotations-api"))


class Application(NamedTuple):
    name: str
    source: str
    command: str
    library: str  # In the version BROKEN, this library name is replaced by MISSING.
    port_expression: str = ""  # The source reads $PORT with this expression.
    build: str = ""
    fixed_port: int | None = None

    def on_port(self, port):
        """Returns a copy of the application that has `port` hard-coded instead of reading $PORT."""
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
