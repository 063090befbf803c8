// Unpack unpacks the embedded executable into LEASEHOLD_CACHE_DIR or the user's cache directory,
// and prints its path. Run it while building a container image, on the image's platform.
package main

import (
	"fmt"
	"log"

	"leasehold/embedded"
)

func main() {
	path, err := embedded.Unpack()
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(path)
}
