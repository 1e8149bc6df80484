"""The library as a package of Conan 2, made from the checkout that this file is in.

After `conan create` (see docs/advanced/building.md), require `holdfast/[>=2.0]` in your recipe, and
build your project with the same `compiler.cppstd`.
"""

import os
import re
from typing import Any

from conan import ConanFile
from conan.tools.build import check_min_cppstd
from conan.tools.cmake import CMake, CMakeDeps, CMakeToolchain
from conan.tools.files import copy, load, rmdir

required_conan_version = ">=2.3"


class Holdfast(ConanFile):
    name = "holdfast"
    description = "Distributed locks on Redis"
    license = "MIT"
    topics = ("redis", "lock", "mutex", "distributed")
    package_type = "library"
    settings: Any = "os", "arch", "compiler", "build_type"
    options = {"shared": [True, False], "fPIC": [True, False]}
    default_options = {"shared": False, "fPIC": True}
    implements = ["auto_shared_fpic"]
    test_package_folder = "../../../tests/package"

    def set_version(self) -> None:
        header = load(self, os.path.join(self.recipe_folder, "../../../include/holdfast/version.h"))
        found = re.search(r'HOLDFAST_VERSION "(.+)"', header)
        assert found, "version.h names no version"
        self.version = found[1]

    def export_sources(self) -> None:
        root = os.path.join(self.recipe_folder, "../../..")
        for files in (
            "CMakeLists.txt",
            "LICENSE",
            "include/*",
            "lib/*",
            "scripts/cmake/*",
            "scripts/package/*.cmake",
            "scripts/package/*.in",
        ):
            copy(self, files, root, self.export_sources_folder)

    def layout(self) -> None:
        self.folders.root = "../../.."
        self.folders.source = "."
        self.folders.build = "build/conan"
        self.folders.generators = "build/conan/generators"

    def requirements(self) -> None:
        # Types of these two are in the headers.
        self.requires("abseil/[>=20220623]", transitive_headers=True, transitive_libs=True)
        self.requires("asio/[>=1.22 <2]", transitive_headers=True)
        self.requires("hiredis/[>=0.14 <2]")
        self.requires("openssl/[>=3 <4]")
        self.requires("yaml-cpp/[>=0.7 <1]")

    def validate(self) -> None:
        check_min_cppstd(self, 20)

    def generate(self) -> None:
        toolchain = CMakeToolchain(self)
        toolchain.user_presets_path = False  # It would be in the top folder of the checkout.
        toolchain.cache_variables["HOLDFAST_BUILD_PROGRAM"] = False
        toolchain.cache_variables["HOLDFAST_BUILD_C"] = False
        toolchain.generate()
        CMakeDeps(self).generate()

    def build(self) -> None:
        cmake = CMake(self)
        cmake.configure()
        cmake.build()

    def package(self) -> None:
        copy(self, "LICENSE", self.source_folder, os.path.join(self.package_folder, "licenses"))
        CMake(self).install()
        # Conan writes these for its users, with the places of its packages.
        for folder in ("lib/cmake", "lib/pkgconfig", "share"):
            rmdir(self, os.path.join(self.package_folder, folder))

    def package_info(self) -> None:
        self.cpp_info.libs = ["holdfast"]
        self.cpp_info.set_property("cmake_config_version_compat", "AnyNewerVersion")
        # As CMakeLists.txt has them for every user of the library.
        self.cpp_info.defines = ["ASIO_STANDALONE", "ASIO_DISABLE_STD_ALIGNED_ALLOC"]
        if self.settings.compiler == "clang":
            self.cpp_info.defines += ["ASIO_HAS_CO_AWAIT=1", "ASIO_HAS_STD_COROUTINE=1"]
        self.cpp_info.system_libs = ["pthread"]
        self.cpp_info.requires = [
            "abseil::absl_any_invocable",
            "abseil::absl_flat_hash_map",
            "abseil::absl_inlined_vector",
            "abseil::absl_status",
            "abseil::absl_statusor",
            "abseil::absl_time",
            "asio::asio",
            "hiredis::hiredislib",
            "openssl::crypto",
            "openssl::ssl",
            "yaml-cpp::yaml-cpp",
        ]
