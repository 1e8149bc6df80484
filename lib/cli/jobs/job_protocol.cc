#include "cli/jobs/job_protocol.h"

#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <map>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace holdfast::cli {
namespace {

// Has one field on each line. Parent and child are the same executable, so the format is private.
constexpr char kParentVariable[] = "HOLDFAST_PARENT";
constexpr char kClusterHintField[] = "cluster_hint";

struct FieldWriter {
  void operator()(const char* key, const std::string& text) {
    absl::StrAppend(&lines, key, "=", absl::CEscape(text), "\n");
  }
  void operator()(const char* key, std::int64_t number) { (*this)(key, absl::StrCat(number)); }
  void operator()(const char* key, std::chrono::milliseconds time) { (*this)(key, time.count()); }
  void operator()(const char* key, JobRecord::Time time) { (*this)(key, time.time_since_epoch()); }
  template <class Value>
  void operator()(const char* key, const std::optional<Value>& value) {
    if (value) (*this)(key, *value);
  }
  void operator()(const char* key, const std::pair<std::string, std::string>& variable) {
    (*this)(key, variable.first + "=" + variable.second);
  }
  template <class Item>
  void operator()(const char* key, const std::vector<Item>& items) {
    for (const Item& item : items) (*this)(key, item);
  }

  std::string lines = {};
};

struct FieldReader {
  using Texts = std::pair<std::string, std::string>;

  static void Take(const std::string& text, std::string& field) { field = text; }
  static void Take(const std::string& text, int& field) { field = std::stoi(text); }
  static void Take(const std::string& text, bool& field) { field = text == "1"; }
  static void Take(const std::string& text, std::chrono::milliseconds& field) {
    field = std::chrono::milliseconds(std::stoll(text));
  }
  static void Take(const std::string& text, JobRecord::Time& field) {
    field = core::ParseJobTime(text);
  }
  template <class Value>
  static void Take(const std::string& text, std::optional<Value>& field) {
    Take(text, field.emplace());
  }
  static void Take(const std::string& text, Texts& field) {
    field = Texts(absl::StrSplit(text, absl::MaxSplits('=', 1)));
  }
  template <class Item>
  static void Take(const std::string& text, std::vector<Item>& field) {
    Take(text, field.emplace_back());
  }

  template <class Field>
  void operator()(const char* key, Field& field) {
    for (const std::string& text : values[key]) Take(text, field);
  }

  std::map<std::string, std::vector<std::string>> values = {};
};

template <class Order, class Options, class Visitor>
void VisitFields(Order& order, Options& options, Visitor& visit) {
  visit("flag", options.flags.entries);
  visit("env", order.settings.env);
  visit("dir", order.settings.dir);
  visit("user", order.settings.user);
  visit("input", order.settings.input);
  visit("is_shell_line", order.settings.is_shell_line);
  visit("timeout", order.settings.timeout);
  visit("on_lost", order.settings.on_lost);
  visit("grace", order.settings.grace);
  visit("on_failure", order.settings.on_failure);
  visit("signal_command_only", order.settings.signal_command_only);
  visit("keep_output", order.settings.keep_output);
  visit("origin", order.origin);
  visit("retries", order.retries);
  visit("retry_delay", order.retry_delay);
  visit("max_retry_delay", order.max_retry_delay);
  visit("channel", order.channel);
  visit("open_files", order.open_files);
  visit("json", order.json);
  visit("prefix_output", order.prefix_output);
  visit("late", order.late);
  visit("failed_before", order.failed_before);
  visit("repeat_of", order.repeat_of);
}

}  // namespace

JobRecord::Time TimeOfTimerRun() {
  const auto now = std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
  return core::TimeOfTimerRun(now);
}

std::string OrderVariable(const JobOrder& order, const CommonOptions& options) {
  FieldWriter writer;
  VisitFields(order, options, writer);
  writer(kClusterHintField, options.cluster_hints->Lines());
  return absl::StrCat(kParentVariable, "=", writer.lines);
}

std::optional<JobOrder> InheritFromParent(CommonOptions& options) {
  const char* const variable = getenv(kParentVariable);
  if (variable == nullptr) return std::nullopt;
  FieldReader reader;
  for (const absl::string_view line : absl::StrSplit(variable, '\n')) {
    const FieldReader::Texts field = absl::StrSplit(line, absl::MaxSplits('=', 1));
    absl::CUnescape(field.second, &reader.values[field.first].emplace_back());
  }
  unsetenv(kParentVariable);
  JobOrder order;
  VisitFields(order, options, reader);
  options.cluster_hints->AddLines(reader.values[kClusterHintField]);
  return order;
}

JobMessage JobMessage::Of(const core::StartedRun& run) {
  core::JobState record;
  record.MergeFact(run);
  return {Kind::kRun, record.Text()};
}

std::optional<core::StartedRun> JobMessage::run() const {
  const core::JobState record = core::JobState::Parse(text);
  if (record.runs().empty()) return std::nullopt;
  return record.runs().begin()->second;
}

bool SendJobMessage(int socket, const JobMessage& message) {
  const std::string packet = static_cast<char>(message.kind) + message.text;
  return send(socket, packet.data(), packet.size(), MSG_DONTWAIT | MSG_NOSIGNAL) > 0;
}

std::optional<JobMessage> ReceiveJobMessage(int socket) {
  // This has room for a run with its output. A longer reason is cut off.
  std::array<char, 8192> packet;
  ssize_t size = 0;
  // If the peer has left a message unread, ECONNRESET comes before the messages that it has sent.
  do {
    size = recv(socket, packet.data(), packet.size(), MSG_DONTWAIT);
  } while (size < 0 && (errno == EINTR || errno == ECONNRESET));
  if (size < 0 && errno == EAGAIN) return std::nullopt;
  if (size <= 0) return JobMessage();
  return JobMessage{static_cast<JobMessage::Kind>(packet[0]), {&packet[1], packet.data() + size}};
}

}  // namespace holdfast::cli
