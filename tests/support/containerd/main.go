// SPDX-License-Identifier: Apache-2.0

// Copies an image with containerd's resolver, which Docker and BuildKit use: USER PASSWORD FROM TO.
package main

import (
	"context"
	"log"
	"net/http"
	"os"

	"github.com/containerd/containerd/v2/core/images"
	"github.com/containerd/containerd/v2/core/remotes"
	"github.com/containerd/containerd/v2/core/remotes/docker"
	"github.com/containerd/containerd/v2/plugins/content/local"
	"github.com/containerd/platforms"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	ctx := context.Background()
	credentials := func(string) (string, string, error) { return os.Args[1], os.Args[2], nil }
	// Like Docker with an insecure registry, it tries TLS first.
	resolver := docker.NewResolver(docker.ResolverOptions{Hosts: docker.ConfigureDefaultRegistries(
		docker.WithClient(&http.Client{Transport: docker.NewHTTPFallback(http.DefaultTransport)}),
		docker.WithAuthorizer(docker.NewDockerAuthorizer(docker.WithAuthCreds(credentials))))})
	store, err := local.NewStore("content")
	check(err)
	name, root, err := resolver.Resolve(ctx, os.Args[3])
	check(err)
	fetcher, err := resolver.Fetcher(ctx, name)
	check(err)
	pull := images.Handlers(remotes.FetchHandler(store, fetcher), images.ChildrenHandler(store))
	check(images.Dispatch(ctx, pull, nil, root))
	pusher, err := resolver.Pusher(ctx, os.Args[4]+"@"+root.Digest.String())
	check(err)
	check(remotes.PushContent(ctx, pusher, root, store, nil, platforms.All, nil))
}
