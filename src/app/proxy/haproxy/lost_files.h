// LostFiles notices that proxy.dir, its lock or one of the sockets in it has been deleted. Nothing else would notice in
// time, because open connections and locks keep working without their files.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "config/config.h"
#include "proxy/proxy_config.h"

namespace shoal::app {

class LostFiles {
 public:
  explicit LostFiles(const config::Config& config);

  /// Returns the path of a file that is lost, or an empty string. A socket that only some configurations have is
  /// reported once, and only if an earlier call has seen it.
  [[nodiscard]] std::string find();

  // At a reload, HAProxy takes over each socket that has the same path as before, even if its file is gone. To make it
  // create the files again, the paths alternate between two spellings: DIR/NAME and DIR//NAME.
  /// Takes the spelling from the template that HAProxy has loaded.
  void read_spelling(std::string_view text);
  void change_spelling() { has_double_slash_ = !has_double_slash_; }
  /// Applies the spelling to the paths of the sockets on which HAProxy listens.
  void spell(proxy::Files& files) const;

 private:
  struct Watched {
    std::string path;
    bool is_required = false;
    bool was_seen = false;
  };

  const std::string directory_;
  std::vector<Watched> watched_;
  bool has_double_slash_ = false;
};

}  // namespace shoal::app
