// Checks that the program's Asio is the one that the library was compiled with. Not for direct use.
//
// Asio's inline functions have the same names in all versions, and the linker keeps one of each. So
// two versions in one program crash, even if the program uses only Holdfast's blocking calls.
#ifndef HOLDFAST_DETAIL_ASIO_CHECK_H_
#define HOLDFAST_DETAIL_ASIO_CHECK_H_

#if __has_include("asio/version.hpp") && __has_include("holdfast/detail/asio_version.h")
#include "holdfast/detail/asio_version.h"
#if !defined(ASIO_VERSION)
#include "asio/version.hpp"
// Programs test this macro to learn whether they have included Asio.
#if ASIO_VERSION == HOLDFAST_ASIO_VERSION
#undef ASIO_VERSION
#undef ASIO_VERSION_HPP
#endif
#endif
#endif

#if defined(ASIO_VERSION) && defined(HOLDFAST_ASIO_VERSION) && ASIO_VERSION != HOLDFAST_ASIO_VERSION

#define HOLDFAST_QUOTE(number) #number
#define HOLDFAST_TEXT_OF(number) HOLDFAST_QUOTE(number)
// clang-format off
#define HOLDFAST_OTHER_ASIO                                                                     \
  "Holdfast was built with Asio " HOLDFAST_ASIO_VERSION_TEXT ", but the include path has "      \
  "ASIO_VERSION " HOLDFAST_TEXT_OF(ASIO_VERSION) ". A program that uses both crashes: build "   \
  "Holdfast with this Asio, for example by FetchContent, or use the C interface in holdfast/c.h"
// clang-format on

#if defined(ASIO_DETAIL_CONFIG_HPP)  // This file has included Asio already.
#include "holdfast/detail/other_asio.h"
#else
#pragma message(HOLDFAST_OTHER_ASIO)
// Asio includes the header that this macro names. So a later #include of Asio is refused too.
#if !defined(ASIO_CUSTOM_HANDLER_TRACKING)
#define ASIO_CUSTOM_HANDLER_TRACKING "holdfast/detail/other_asio.h"
#endif
#endif

#endif

#endif  // HOLDFAST_DETAIL_ASIO_CHECK_H_
