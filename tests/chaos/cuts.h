// Each client host is cut off from other nodes, so that each has a bare quorum of its own. A
// semaphore that counts holders on each node hands out too many permits then.
#ifndef HOLDFAST_TESTS_CHAOS_CUTS_H_
#define HOLDFAST_TESTS_CHAOS_CUTS_H_

#include <cstdint>

#include "chaos/mischief.h"
#include "chaos/site.h"

namespace holdfast::testing {

// For a site with as many client hosts as nodes.
class Cuts : public Mischief {
 public:
  // The first cuts are made at once, and do not move before Step is called.
  Cuts(Site& site, std::uint64_t seed) : Mischief(seed), site_(site) { Cut(minority()); }

  // The cuts move, with pauses: only a client that reaches more than a bare quorum can open a node
  // that lost its data.
  void Step() override {
    if (next_ == 0) next_ = After(1'000, 2'000);
    if (BootTime() < next_) return;
    cut_ ? Heal() : Cut(Draw(1, minority()));
    next_ = cut_ ? After(2'000, 6'000) : After(1'000, 2'000);
  }

  void Heal() override { Cut(0); }

 private:
  int minority() const { return (site_.size() - 1) / 2; }

  void Cut(int nodes_of_each) {
    const int turn = Draw(0, site_.size() - 1);
    for (int client = 0; client < site_.size(); ++client) {
      for (int node = 0; node < site_.size(); ++node) {
        const bool cut = (client + node + turn) % site_.size() < nodes_of_each;
        site_.network().way(site_.ClientHost(client), node).cut = cut;
        site_.network().way(node, site_.ClientHost(client)).cut = cut;
      }
    }
    cut_ = nodes_of_each > 0;
    if (cut_) Count("times each client host was cut off from other nodes");
  }

  Site& site_;
  bool cut_ = false;
  std::int64_t next_ = 0;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CHAOS_CUTS_H_
