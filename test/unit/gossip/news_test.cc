#include "gossip/news.h"

#include <doctest/doctest.h>

namespace shoal::gossip::news_test {
namespace {

TEST_CASE("news accumulates in order, and what does not fit is dropped") {
  serf::Outbox outbox(1);
  serf::Outbox news(1);
  outbox.left = outbox.replaced = true;
  for (serf::QueryToken token = 1; token <= serf::Outbox::kResponsesMax + 1; ++token) {
    outbox.responses.emplace_back().token = token;
    collect_news(outbox, news);
    outbox.clear();
  }
  CHECK(news.responses[0].token == 1);
  CHECK(news.responses.back().token == serf::Outbox::kResponsesMax);
  CHECK(news.left);
  CHECK(news.replaced);
}

}  // namespace

}  // namespace shoal::gossip::news_test
