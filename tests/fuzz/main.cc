// The entry to the fuzz targets. With libFuzzer, each target is a program, and HOLDFAST_FUZZ_TARGET
// names it. In other builds, one program runs any target over files and the files of folders:
//
//   replay TARGET PATH...
#include "fuzz/check.h"

namespace holdfast::fuzz {

using Target = void(std::string_view input);

namespace config_fuzz {
Target Run;
}
namespace duration_fuzz {
Target Run;
}
namespace engine_fuzz {
Target Run;
}
namespace redirect_fuzz {
Target Run;
}
namespace resp_fuzz {
Target Run;
}
namespace server_info_fuzz {
Target Run;
}
namespace topology_fuzz {
Target Run;
}
namespace url_fuzz {
Target Run;
}

// deepstream's configuration files refer to variables.
void SetEnvironment() {
  clearenv();
  setenv("HOST", "r.example", 1);
  setenv("PORT", "7000", 1);
}

// Returns the number of inputs.
int ReplayAll(Target* target, const std::filesystem::path& path) {
  if (std::filesystem::is_directory(path)) {
    int count = 0;
    for (const auto& entry : std::filesystem::directory_iterator(path)) {
      count += ReplayAll(target, entry.path());
    }
    return count;
  }
  // The name comes first, so that the last line identifies an input that crashes the process.
  std::printf("%s\n", path.c_str());
  std::fflush(stdout);
  std::ifstream stream(path, std::ios::binary);
  const std::vector<char> bytes(std::istreambuf_iterator<char>(stream), {});
  target({bytes.data(), bytes.size()});
  return 1;
}

}  // namespace holdfast::fuzz

#ifdef HOLDFAST_FUZZ_TARGET

extern "C" int LLVMFuzzerInitialize(int* /*argc*/, char*** /*argv*/) {
  holdfast::fuzz::SetEnvironment();
  return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  holdfast::fuzz::HOLDFAST_FUZZ_TARGET::Run(holdfast::fuzz::AsText(data, size));
  return 0;
}

#else

int main(int argc, char** argv) {
  using namespace holdfast::fuzz;
  const std::map<std::string_view, Target*> targets = {
      {"config", config_fuzz::Run},     {"duration", duration_fuzz::Run},
      {"engine", engine_fuzz::Run},     {"redirect", redirect_fuzz::Run},
      {"resp", resp_fuzz::Run},         {"server_info", server_info_fuzz::Run},
      {"topology", topology_fuzz::Run}, {"url", url_fuzz::Run}};
  if (argc < 3 || !targets.contains(argv[1])) {
    std::fputs("usage: replay TARGET PATH..., for a target in tests/fuzz/TARGET_fuzz.cc\n", stderr);
    return 2;
  }
  SetEnvironment();
  int count = 0;
  for (int i = 2; i < argc; ++i) count += ReplayAll(targets.at(argv[1]), argv[i]);
  std::printf("%d inputs\n", count);
  return count > 0 ? 0 : 1;
}

#endif
