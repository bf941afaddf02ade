// Answers every HTTP request with a greeting. The server opens no port, because shoal passes it a listening socket.
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { kListener = 3, kRequestSeconds = 30 };

static void answer(int connection) {
  FILE* request = fdopen(connection, "r");
  char line[8192];
  do {
    if (request == NULL || fgets(line, sizeof line, request) == NULL) return;
  } while (strcmp(line, "\r\n") != 0);
  dprintf(connection, "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 22\r\n\r\nhello from distroless\n");
  // Closing with an unread body would reset the connection, and the client could lose the response.
  shutdown(connection, SHUT_WR);
  while (fread(line, 1, sizeof line, request) > 0) continue;
}

// SIGTERM needs no handler, because shoal sends it only after HAProxy's requests have finished.
int main(void) {
  signal(SIGCHLD, SIG_IGN);
  for (;;) {
    const int connection = accept(kListener, NULL, NULL);
    if (connection < 0) {
      perror("accept on descriptor 3");
      return 1;
    }
    if (fork() == 0) {
      close(kListener);
      alarm(kRequestSeconds);
      answer(connection);
      return 0;
    }
    close(connection);
  }
}
