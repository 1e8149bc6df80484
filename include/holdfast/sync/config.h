// Options from YAML or JSON files, and from the environment.
//
//   auto config = holdfast::ReadConfigFile("holdfast.yaml");
//   if (!config.ok()) return config.status();  // holdfast.yaml:7: unknown key 'prot' (did you …
//   auto client = holdfast::BlockingClient::Create(config->locks);
//   auto lock = client->Acquire("order:42", config->lock);
#ifndef HOLDFAST_SYNC_CONFIG_H_
#define HOLDFAST_SYNC_CONFIG_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "holdfast/cache_options.h"
#include "holdfast/options.h"
#include "holdfast/sync/atomize.h"

namespace holdfast {

// The options from a configuration file or the environment. Options that are not set there have
// their defaults. You may change any option before use.
struct Config {
  // The options for creating a lock client. The servers that grant locks are in `locks.nodes`,
  // `locks.clusters` and `locks.sentinel_groups`. `locks.cache` names the server for cached data,
  // which `Client::redis` uses and which you can pass to `Redis::Create`. A configured password
  // file or password command becomes `locks.credentials`, and is first used when a client connects.
  ClientOptions locks = {};
  // The configured defaults for single locks. Pass them to `BlockingClient::Acquire`.
  AcquireOptions lock = {};
  // The configured defaults for functions that run under a lock. Pass them to Atomize or CoAtomize.
  AtomizeOptions atomize = {};
  // The configured options of a cache. Pass them to `BlockingCache::Create`. A file cannot set
  // `cache.codec`.
  CacheOptions cache = {};
  // The defaults of the commands `holdfast run` and `holdfast acquire`, from the file's section
  // `program`. These commands ignore `lock`. A file can set only `program.ttl` and `program.wait`.
  AcquireOptions program = {.wait = kWaitForever};

  // A message for each setting in the file that Holdfast accepts but ignores, such as "FILE:LINE:
  // 'lazyConnect' has no effect".
  std::vector<std::string> notices = {};

  // Whether the file sets `lock.ttl` explicitly. If it does not, the C library lowers the default
  // TTL for a caller whose maximum hold time is shorter than that TTL.
  bool sets_lock_ttl = false;
  // Whether the file sets `program.ttl` explicitly. If it does not, the `holdfast` command lowers
  // the default TTL when `--max-hold` is shorter than that TTL.
  bool sets_program_ttl = false;

  // What the `holdfast` command does by default with a scheduled run if Redis may have lost the
  // record of that run. This is the setting `program.unknown`.
  Unknown program_unknown = Unknown::kSkip;
  // What `holdfast schedule` does by default with runs that were missed during an outage. This is
  // the setting `program.missed`.
  Missed program_missed = Missed::kLatest;

  // Whether the file sets `lock.maxHold` to `forever`. The C library needs to know this, because it
  // otherwise replaces a `lock.max_hold` of 0 with its default limit of 1 hour.
  bool lifts_lock_max_hold = false;
};

// The format of a configuration file. Besides its own format, Holdfast can read the Redis settings
// from the files of several Node.js tools (docs/reference/configuration.md, Files of other tools).
enum class ConfigFormat {
  kAuto,        // Holdfast detects the format from the file's top-level keys.
  kHoldfast,    // Holdfast's own format.
  kLoopBack,    // A data source of the LoopBack framework.
  kDeepstream,  // The configuration of a deepstream server.
  kNodeRedis,   // The options of a node-redis client or cluster.
  kAlova,       // The options of alova's Redis adapter, or plain ioredis options.
};

// Reads options from YAML or JSON text, in Holdfast's own format or in that of LoopBack,
// deepstream, node-redis or alova. docs/reference/configuration.md lists the keys of each. `name`
// is the file name that error messages show. If it ends with a section, as in
// "datasources.json#cache", only that section is read.
//
// Errors: kInvalidArgument with the file, the line, the key and the reason. Values are never shown,
//   because they may be secrets. Anything that Holdfast does not understand, such as an unknown
//   key, is an error. If several sections could be meant, the error lists their names. If the keys
//   fit two formats that would store the locks in different places, the error describes both, and
//   you must pass a `format`. `passwordCommand` is refused, because others may have written the
//   text. Use ReadConfigFile if you need that setting.
// Limits: the text may be up to 1 MiB long, and nested up to 32 levels deep.
absl::StatusOr<Config> ParseConfig(std::string_view text, const std::string& name);

// Reads options from a YAML or JSON text that is known to be in `format`.
absl::StatusOr<Config> ParseConfig(std::string_view text, const std::string& name,
                                   ConfigFormat format);

// Reads a file, and parses it as ParseConfig does. A "#section" suffix of `path` selects a section,
// unless a file has that full name. Blocks while reading.
// `passwordFile` and `passwordCommand` are relative to the file's directory. `passwordCommand` is
// accepted only if the file belongs to the user or to root, and nobody else can write to it.
// Errors: the errors of ParseConfig and of the system, such as kNotFound and kPermissionDenied. A
//   path that is not a regular file is kInvalidArgument.
absl::StatusOr<Config> ReadConfigFile(const std::string& path);

// Reads options from a YAML or JSON file that is known to be in `format`.
absl::StatusOr<Config> ReadConfigFile(const std::string& path, ConfigFormat format);

// Reads the options from environment variables such as HOLDFAST_NODES. If HOLDFAST_CONFIG names a
// file, that file is read too, in the format HOLDFAST_CONFIG_FORMAT, and the other variables
// override its options. docs/reference/configuration.md lists the variables.
// Errors: as for ReadConfigFile, with the name of the variable.
// Threads: no other thread may set environment variables meanwhile.
absl::StatusOr<Config> ConfigFromEnvironment();

}  // namespace holdfast

#endif  // HOLDFAST_SYNC_CONFIG_H_
