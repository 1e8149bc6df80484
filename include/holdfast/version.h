// The version of Holdfast, for C and C++. The build and all packages read it from this file.
#ifndef HOLDFAST_VERSION_H_
#define HOLDFAST_VERSION_H_

// The version of these headers, as a string of the form MAJOR.MINOR.PATCH.
#define HOLDFAST_VERSION "2.1.0"

// The first number of HOLDFAST_VERSION, for use in preprocessor conditions.
#define HOLDFAST_VERSION_MAJOR 2

// The second number of HOLDFAST_VERSION, for use in preprocessor conditions.
#define HOLDFAST_VERSION_MINOR 1

// The third number of HOLDFAST_VERSION, for use in preprocessor conditions.
#define HOLDFAST_VERSION_PATCH 0

#endif  // HOLDFAST_VERSION_H_
