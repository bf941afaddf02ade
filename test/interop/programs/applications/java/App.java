// This test application embeds Tomcat, as Spring Boot does. Tomcat opens its port before the application has started.
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.websocket.OnMessage;
import jakarta.websocket.server.ServerEndpoint;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import org.apache.catalina.Context;
import org.apache.catalina.startup.Tomcat;
import org.apache.tomcat.websocket.server.WsSci;

@ServerEndpoint("/echo")
public class App extends HttpServlet {
  @OnMessage
  public String echo(String text) {
    return text;
  }

  @Override
  protected void service(HttpServletRequest request, HttpServletResponse response) throws IOException {
    LockSupport.parkNanos(80_000_000);
    response.setStatus(200);
    response.setHeader("X-Worker", "app-VERSION");
    request.getInputStream().transferTo(response.getOutputStream());
  }

  public static void main(String[] arguments) throws Exception {
    Tomcat tomcat = new Tomcat();
    tomcat.setBaseDir(Files.createTempDirectory("tomcat").toString());
    tomcat.setPort(Integer.parseInt(System.getenv("PORT")));
    tomcat.getConnector().setThrowOnFailure(true);
    Context context = tomcat.addContext("", null);
    context.addServletContainerInitializer(new WsSci(), Set.of(App.class));
    Tomcat.addServlet(context, "app", new App()).addMapping("/");
    tomcat.init();
    Class.forName("java.sql.Driver");
    tomcat.start();
    tomcat.getServer().await();
  }
}
