#include "testing/model/lua_runner.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <limits>
#include <lua.hpp>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_replace.h"
#include "base/text.h"
#include "redis/core/reply.h"

// Lua's errors leave a C function by longjmp, past the destructors of C++: whatever here can raise
// one owns nothing at that moment.struct lua_State;

namespace holdfast::core {
namespace {

// Pops the top of the stack and adds the value to `reply`, converted as a script's return value.
void PopToReply(lua_State* lua, Reply& reply, std::size_t parent = Reply::kNone);

// The text of an error or status as it goes over the wire: one line.
std::string OneLine(std::string_view text) {
  std::string line(text);
  std::ranges::replace_if(line, [](char c) { return c == '\r' || c == '\n'; }, ' ');
  return line;
}

void PushText(lua_State* lua, std::string_view text) {
  lua_pushlstring(lua, text.data(), text.size());
}

void PushField(lua_State* lua, const char* name, std::string_view text) {
  lua_createtable(lua, 0, 1);
  PushText(lua, text);
  lua_setfield(lua, -2, name);
}

std::string_view TextAt(lua_State* lua, int index) {
  std::size_t size = 0;
  const char* text = lua_tolstring(lua, index, &size);
  return {text, size};
}

// Converts out-of-range values as the processor does.
std::int64_t Truncated(double number) {
  constexpr double kLimit = 9223372036854775808.0;
  if (number >= -kLimit && number < kLimit) return static_cast<std::int64_t>(number);
  return std::numeric_limits<std::int64_t>::min();
}

// A table with the text field `name` is an answer of that type.
bool AddField(lua_State* lua, const char* name, ReplyType type, Reply& reply, std::size_t parent) {
  lua_pushstring(lua, name);
  lua_rawget(lua, -2);
  const bool found = lua_type(lua, -1) == LUA_TSTRING;
  if (found) reply.AddText(parent, type, OneLine(TextAt(lua, -1)));
  lua_pop(lua, 1);
  return found;
}

// Elements up to the first nil.
void AddElements(lua_State* lua, Reply& reply, std::size_t parent) {
  const std::size_t array = reply.AddArray(parent);
  for (int i = 1;; ++i) {
    lua_rawgeti(lua, -1, i);
    if (lua_isnil(lua, -1)) return lua_pop(lua, 1);
    PopToReply(lua, reply, array);
  }
}

void AddTable(lua_State* lua, Reply& reply, std::size_t parent) {
  luaL_checkstack(lua, 4, "a reply nested too deeply");
  if (AddField(lua, "err", ReplyType::kError, reply, parent)) return;
  if (AddField(lua, "ok", ReplyType::kStatus, reply, parent)) return;
  AddElements(lua, reply, parent);
}

void PushError(lua_State* lua, std::string_view text) { PushField(lua, "err", text); }

// What redis.call returns for this reply.
void PushReply(lua_State* lua, ReplyView reply) {
  switch (reply.type()) {
    case ReplyType::kNil:
      return lua_pushboolean(lua, 0);
    case ReplyType::kInteger:
      return lua_pushnumber(lua, static_cast<double>(reply.integer()));
    case ReplyType::kString:
      return PushText(lua, reply.text());
    case ReplyType::kStatus:
      return PushField(lua, "ok", reply.text());
    case ReplyType::kError:
      return PushError(lua, reply.text());
    case ReplyType::kArray:
      break;
  }
  lua_createtable(lua, static_cast<int>(reply.size()), 0);
  for (std::size_t i = 0; i < reply.size(); ++i) {
    PushReply(lua, reply.at(i));
    lua_rawseti(lua, -2, static_cast<int>(i) + 1);
  }
}

void PopToReply(lua_State* lua, Reply& reply, std::size_t parent) {
  switch (lua_type(lua, -1)) {
    case LUA_TSTRING:
      reply.AddText(parent, ReplyType::kString, TextAt(lua, -1));
      break;
    case LUA_TNUMBER:
      reply.AddInteger(parent, Truncated(lua_tonumber(lua, -1)));
      break;
    case LUA_TTABLE:
      AddTable(lua, reply, parent);
      break;
    case LUA_TBOOLEAN:
      if (lua_toboolean(lua, -1) != 0) {
        reply.AddInteger(parent, 1);
        break;
      }
      [[fallthrough]];
    default:
      reply.AddNil(parent);
  }
  lua_pop(lua, 1);
}

int RefuseToRead(lua_State* lua) {
  return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                    lua_tostring(lua, 2));
}

int RefuseToWrite(lua_State* lua) { return luaL_error(lua, "Attempt to modify a readonly table"); }

// The error as a table: its text, and where it happened.
void MakeErrorTable(lua_State* lua) {
  if (lua_istable(lua, 1)) return;
  lua_getglobal(lua, "tostring");
  lua_insert(lua, 1);
  lua_call(lua, 1, 1);
  lua_pushliteral(lua, "ERR ");
  lua_insert(lua, 1);
  lua_concat(lua, 2);
  lua_createtable(lua, 0, 3);
  lua_insert(lua, 1);
  lua_setfield(lua, 1, "err");
}

int DescribeError(lua_State* lua) {
  MakeErrorTable(lua);
  lua_Debug place = {};
  const int level = 1;
  if (lua_getstack(lua, level, &place) == 0) return 1;
  lua_getinfo(lua, "Sl", &place);
  if (*place.what == 'C' && lua_getstack(lua, level + 1, &place) != 0) {
    lua_getinfo(lua, "Sl", &place);
  }
  lua_pushfstring(lua, ", on %s:%d.", place.source, place.currentline);
  lua_setfield(lua, 1, "place");
  return 1;
}

// redis.error_reply: the text as an error, with the general code if it has none.
int MakeErrorReply(lua_State* lua) {
  if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
    PushError(lua, "ERR wrong number or type of arguments");
    return 1;
  }
  std::string_view text(lua_tostring(lua, 1));
  if (text.starts_with('-')) text.remove_prefix(1);
  if (text.contains(' ')) {
    PushError(lua, text);
  } else {
    PushError(lua, "ERR " + std::string(text));
  }
  return 1;
}

std::string FieldOf(lua_State* lua, const char* name) {
  lua_getfield(lua, -1, name);
  const char* text = lua_tostring(lua, -1);
  std::string field = text == nullptr ? "" : text;
  lua_pop(lua, 1);
  return field;
}

// Gives the same text as "%.17g", with a fast path for integers.
std::string_view WriteNumber(double number, std::array<char, 32>& text) {
  constexpr double kExact = 1e15;
  if (number > 0 && number < kExact && number == std::trunc(number)) {
    const auto end = std::to_chars(text.begin(), text.end(), static_cast<std::int64_t>(number));
    return {text.data(), static_cast<std::size_t>(end.ptr - text.data())};
  }
  const int size = snprintf(text.data(), text.size(), "%.17g", number);
  return {text.data(), static_cast<std::size_t>(size)};
}

void AddError(Reply& reply, const std::string& text) {
  reply.AddText(Reply::kNone, ReplyType::kError, OneLine(text));
}

}  // namespace

Sha1Digits LuaRunner::StandInForSha1(std::string_view start, std::string_view rest) {
  constexpr std::uint64_t kFnvBasis = 0xcbf29ce484222325;
  constexpr std::uint64_t kFnvPrime = 0x100000001b3;
  constexpr std::uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
  std::uint64_t state = kFnvBasis;
  for (const std::string_view text : {start, rest}) {
    for (const char c : text) state = (state ^ static_cast<unsigned char>(c)) * kFnvPrime;
  }
  Sha1Digits digits;
  for (char& digit : digits) {
    state = (state ^ (state >> 32)) * kGoldenRatio;
    digit = "0123456789abcdef"[state >> 60];
  }
  return digits;
}

void LuaRunner::Close::operator()(lua_State* lua) const { lua_close(lua); }

LuaRunner::LuaRunner(Edition edition) : edition_(edition), lua_(luaL_newstate()) {
  OpenLibraries();
  AddRedis();
  AddSha1Hex(&StandInForSha1);
  SetWords("KEYS", {});
  SetWords("ARGV", {});
  ForbidNewGlobals();
  // Scripts leave little garbage, and collecting it would take a tenth of the time.
  lua_gc(lua_.get(), LUA_GCSETPAUSE, 1'000);
}

void LuaRunner::OpenLibraries() {
  for (const lua_CFunction open : {luaopen_base, luaopen_string, luaopen_table, luaopen_math}) {
    lua_pushcfunction(lua_.get(), open);
    lua_call(lua_.get(), 0, 0);
  }
  for (const char* name : {"dofile", "loadfile", "newproxy", "print", "require"}) {
    lua_pushnil(lua_.get());
    lua_setglobal(lua_.get(), name);
  }
  lua_getglobal(lua_.get(), "math");
  for (const char* name : {"random", "randomseed"}) {
    lua_pushnil(lua_.get());
    lua_setfield(lua_.get(), -2, name);
  }
  lua_pop(lua_.get(), 1);
}

void LuaRunner::AddRedis() {
  lua_newtable(lua_.get());
  lua_pushlightuserdata(lua_.get(), this);
  lua_pushcclosure(lua_.get(), &LuaRunner::Call, 1);
  lua_setfield(lua_.get(), -2, "call");
  lua_pushlightuserdata(lua_.get(), this);
  lua_pushcclosure(lua_.get(), &LuaRunner::PCall, 1);
  lua_setfield(lua_.get(), -2, "pcall");
  lua_pushlightuserdata(lua_.get(), this);
  lua_pushcclosure(lua_.get(), &LuaRunner::AclCheckCmd, 1);
  lua_setfield(lua_.get(), -2, "acl_check_cmd");
  lua_pushcfunction(lua_.get(), &MakeErrorReply);
  lua_setfield(lua_.get(), -2, "error_reply");
  lua_pushboolean(lua_.get(), 1);  // Scripts recognize Redis by this member, but never call it.
  lua_setfield(lua_.get(), -2, "breakpoint");
  lua_setglobal(lua_.get(), "redis");
}

void LuaRunner::AddSha1Hex(Sha1Function sha1_hex) {
  sha1_hex_ = sha1_hex;
  lua_getglobal(lua_.get(), "redis");
  lua_pushlightuserdata(lua_.get(), this);
  lua_pushcclosure(lua_.get(), &LuaRunner::Sha1Hex, 1);
  lua_setfield(lua_.get(), -2, "sha1hex");
  lua_pop(lua_.get(), 1);
}

void LuaRunner::ReplaceInScripts(const Replacements& replacements) {
  if (replacements == replacements_) return;
  replacements_ = replacements;
  for (const auto& [sha1, function] : functions_) {
    luaL_unref(lua_.get(), LUA_REGISTRYINDEX, function);
  }
  functions_.clear();
}

void LuaRunner::ForbidNewGlobals() {
  lua_newtable(lua_.get());
  lua_pushcfunction(lua_.get(), &RefuseToRead);
  lua_setfield(lua_.get(), -2, "__index");
  lua_pushcfunction(lua_.get(), &RefuseToWrite);
  lua_setfield(lua_.get(), -2, "__newindex");
  lua_setmetatable(lua_.get(), LUA_GLOBALSINDEX);
}

void LuaRunner::SetWords(const char* name, Words words) {
  lua_createtable(lua_.get(), static_cast<int>(words.size()), 0);
  for (std::size_t i = 0; i < words.size(); ++i) {
    lua_pushlstring(lua_.get(), words[i].data(), words[i].size());
    lua_rawseti(lua_.get(), -2, static_cast<int>(i) + 1);
  }
  lua_setglobal(lua_.get(), name);
}

bool LuaRunner::PushFunction(const Script& script, Reply& reply) {
  const auto found = functions_.find(script.sha1);
  if (found != functions_.end()) {
    lua_rawgeti(lua_.get(), LUA_REGISTRYINDEX, found->second);
    return true;
  }
  std::string text = script.Text();
  for (const auto& [before, after] : replacements_) {
    absl::StrReplaceAll({{ToAbsl(before), ToAbsl(after)}}, &text);
  }
  if (luaL_loadbuffer(lua_.get(), text.data(), text.size(), "@user_script") != 0) {
    AddError(reply, std::string("ERR Error compiling script (new function): ") +
                        lua_tostring(lua_.get(), -1));
    return false;
  }
  lua_pushvalue(lua_.get(), -1);
  functions_[std::string(script.sha1)] = luaL_ref(lua_.get(), LUA_REGISTRYINDEX);
  return true;
}

void LuaRunner::Run(const Script& given, Words keys, Words arguments, RedisModel& redis,
                    std::int64_t now_us, Reply& reply) {
  const Script& script = edition_(given);
  reply.Clear();
  if (redis.Refuses("EVAL", keys, reply)) return;
  redis_ = &redis;
  now_us_ = now_us;
  lua_State* lua = lua_.get();
  lua_settop(lua, 0);
  lua_pushcfunction(lua, &DescribeError);
  if (!PushFunction(script, reply)) return;
  SetWords("KEYS", keys);
  SetWords("ARGV", arguments);
  if (lua_pcall(lua, 0, 1, 1) == 0) return PopToReply(lua, reply);
  AddError(reply,
           FieldOf(lua, "err") + " script: " + std::string(script.sha1) + FieldOf(lua, "place"));
}

int LuaRunner::Call(lua_State* lua) {
  auto* runner = static_cast<LuaRunner*>(lua_touserdata(lua, lua_upvalueindex(1)));
  return runner->Execute(lua) ? 1 : lua_error(lua);
}

int LuaRunner::PCall(lua_State* lua) {
  static_cast<LuaRunner*>(lua_touserdata(lua, lua_upvalueindex(1)))->Execute(lua);
  return 1;
}

int LuaRunner::AclCheckCmd(lua_State* lua) {
  auto* runner = static_cast<LuaRunner*>(lua_touserdata(lua, lua_upvalueindex(1)));
  if (!runner->ReadArguments(lua)) return lua_error(lua);
  runner->reply_.Clear();
  lua_pushboolean(lua, runner->redis_->Refuses("ACL", runner->words_, runner->reply_) ? 0 : 1);
  return 1;
}

int LuaRunner::Sha1Hex(lua_State* lua) {
  const auto* runner = static_cast<LuaRunner*>(lua_touserdata(lua, lua_upvalueindex(1)));
  std::size_t size = 0;
  const char* const text = luaL_checklstring(lua, 1, &size);
  const Sha1Digits digits = runner->sha1_hex_({text, size}, {});
  lua_pushlstring(lua, digits.data(), digits.size());
  return 1;
}

// Pushes what the command answers; false if that is an error.
bool LuaRunner::Execute(lua_State* lua) {
  if (!ReadArguments(lua)) return false;
  redis_->Execute(words_, now_us_, reply_, RedisModel::Caller::kScript);
  PushReply(lua, reply_.root());
  return !reply_.root().is_error();
}

bool LuaRunner::ReadArguments(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count == 0) {
    PushError(lua, "ERR Please specify at least one argument for this redis lib call");
    return false;
  }
  words_.resize(count);
  numbers_.resize(count);
  for (int i = 0; i < count; ++i) {
    if (lua_type(lua, i + 1) == LUA_TNUMBER) {
      words_[i] = WriteNumber(lua_tonumber(lua, i + 1), numbers_[i]);
    } else if (lua_type(lua, i + 1) == LUA_TSTRING) {
      words_[i] = {lua_tostring(lua, i + 1), lua_objlen(lua, i + 1)};
    } else {
      PushError(lua, "ERR Lua redis lib command arguments must be strings or integers");
      return false;
    }
  }
  return true;
}

void LuaNode::Load(const Script& script) {
  if (!std::ranges::contains(scripts_, &script)) {
    scripts_.push_back(&script);
  }
}

const Script* LuaNode::FindScript(std::string_view sha1) const {
  const auto found =
      std::ranges::find_if(scripts_, [sha1](const Script* script) { return script->sha1 == sha1; });
  return found == scripts_.end() ? nullptr : *found;
}

void LuaNode::Eval(const Script& script, Words keys, Words arguments, std::int64_t now_us,
                   Reply& reply) {
  Load(script);
  lua_.Run(script, keys, arguments, redis_, now_us, reply);
}

void LuaNode::EvalSha(std::string_view sha1, Words keys, Words arguments, std::int64_t now_us,
                      Reply& reply) {
  if (const Script* const script = FindScript(sha1)) {
    return lua_.Run(*script, keys, arguments, redis_, now_us, reply);
  }
  reply.Clear();
  reply.AddText(Reply::kNone, ReplyType::kError, "NOSCRIPT No matching script. Please use EVAL.");
}

void LuaNode::Restart() {
  ForgetScripts();
  redis_.Restart();
}

void LuaNode::RestartEmpty() {
  ForgetScripts();
  redis_.RestartEmpty();
}

void LuaNode::RestartFrom(RedisModel::Entries saved) {
  ForgetScripts();
  redis_.RestartFrom(std::move(saved));
}

}  // namespace holdfast::core
