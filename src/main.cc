#include <unistd.h>

#include <exception>

#include "app/commands.h"
#include "base/check.h"

// Replaces libstdc++'s handler, which brings 47 kB of demangler to name the exception. The crash report has the stack.
void __gnu_cxx::__verbose_terminate_handler() { shoal::assertion_failed("no exception is thrown", __FILE__, __LINE__); }

int main(int argc, char** argv) { return shoal::app::run_command(argc, argv, environ); }
