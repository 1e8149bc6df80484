#include "cli/addresses.h"

#include <algorithm>
#include <cstddef>
#include <deque>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "asio/io_context.hpp"
#include "base/text.h"
#include "cli/side_connection.h"
#include "holdfast/command.h"
#include "holdfast/endpoint.h"
#include "holdfast/redis.h"
#include "lock/core/nodes/server_info.h"
#include "net/dialer.h"

namespace holdfast::cli {
namespace {

struct ServerAtAddress {
  asio::ip::address address;
  core::ServerInfo info = {};  // Its run_id is empty if the server did not answer.
  std::string failure = {};
};

struct NamedHost {
  Endpoint endpoint;
  std::vector<ServerAtAddress> servers = {};
};

// A name that cannot be resolved gets no servers. The lock client reports that.
void ResolveHosts(std::vector<NamedHost>& hosts, const ClientOptions& options) {
  asio::io_context io;
  std::deque<net::Resolver> resolvers;
  for (NamedHost& host : hosts) {
    if (!host.endpoint.unix_socket.empty()) continue;
    const auto found = [&host](const std::string&, const net::Resolver::Addresses& addresses) {
      if (addresses.size() < 2) return;
      for (const auto& each : addresses) host.servers.push_back({each.address()});
    };
    resolvers.emplace_back(io.get_executor())
        .Resolve(host.endpoint.host, host.endpoint.port, found);
  }
  io.run_for(options.connect_timeout);
}

RedisOptions OptionsForAddress(const ClientOptions& options, const Endpoint& named,
                               const asio::ip::address& address) {
  Endpoint server = named;
  server.host = address.to_string();
  RedisOptions made = RedisOptionsAt(options, server, options.credentials, named);
  // The certificate is for the name.
  if (named.tls && made.tls.server_name.empty()) made.tls.server_name = named.host;
  return made;
}

void IdentifyServers(std::vector<NamedHost>& hosts, const ClientOptions& options) {
  asio::io_context io;
  std::vector<Redis> clients;
  std::size_t answers = 0;
  for (NamedHost& host : hosts) {
    for (ServerAtAddress& server : host.servers) {
      auto redis = Redis::Create(io.get_executor(),
                                 OptionsForAddress(options, host.endpoint, server.address));
      if (!redis.ok()) {
        server.failure = std::string(redis.status().message());
        continue;
      }
      clients.push_back(*std::move(redis));
      clients.back().Execute(
          holdfast::Command("INFO"), [&server, &answers](const absl::StatusOr<Reply>& reply) {
            ++answers;
            if (reply.ok()) core::ParseInfo(reply->text(), server.info);
            server.failure = reply.ok() ? "no run_id" : std::string(reply.status().message());
          });
    }
  }
  while (answers < clients.size() && io.run_one() > 0) {
  }
}

AddressFinding CompareServers(const std::vector<ServerAtAddress>& servers) {
  std::set<std::string> runs;
  std::vector<std::string> masters;
  std::vector<std::string> silent;
  for (const ServerAtAddress& server : servers) {
    // Many servers listen on IPv4 only, although their name has an IPv6 address too.
    const auto answers_in_family = [&server](const ServerAtAddress& other) {
      return !other.info.run_id.empty() && other.address.is_v4() == server.address.is_v4();
    };
    if (server.info.run_id.empty()) {
      if (std::ranges::none_of(servers, answers_in_family)) continue;
      silent.push_back(absl::StrCat(server.address.to_string(), " (", server.failure, ")"));
    } else if (!server.info.replica && runs.insert(server.info.run_id).second) {
      masters.push_back(server.address.to_string());
    }
  }
  AddressFinding finding;
  if (masters.size() > 1) {
    finding.warning = absl::StrCat(
        "its host name leads to ", masters.size(), " different masters (", core::Joined(masters),
        "), so two clients can hold the same lock: list each server as a node of its own, by a "
        "name that leads only to that server");
  }
  if (!silent.empty()) {
    finding.note = "some addresses of its host name could not be checked for another master: " +
                   core::Joined(silent);
  }
  return finding;
}

}  // namespace

std::vector<AddressFinding> CompareAddresses(const ClientOptions& options) {
  std::vector<NamedHost> hosts;
  for (const std::string& url : options.nodes) {
    auto endpoint = ParseUrl(url);
    if (!endpoint.ok()) return {};  // No client can be created either.
    hosts.push_back({*std::move(endpoint)});
  }
  ResolveHosts(hosts, options);
  IdentifyServers(hosts, options);
  std::vector<AddressFinding> findings;
  for (const NamedHost& host : hosts) {
    std::string& warning = findings.emplace_back(CompareServers(host.servers)).warning;
    warning = core::NamedWarning(core::WarningKind::kSeveralMasters, warning,
                                 options.acknowledged_warnings);
  }
  return findings;
}

}  // namespace holdfast::cli
